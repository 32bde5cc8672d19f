//! Write: shrink a failing storm to the faults that matter.
//!
//! This task stands alone: its tests use neither your crate nor our copy of it.
//!
//! A run with thirty faults fails, but perhaps two of them would be enough. Suppose that the
//! simulation takes its faults from a list. Because a run is repeatable, a program can try shorter
//! lists for you. This is called *shrinking*.

/// Something that goes wrong, such as "kill 2".
pub type Fault = &'static str;

/// Returns some of `faults`, in their original order. The run must fail with the result, and pass
/// if any single fault is removed from it.
///
/// `fails` runs the simulation with a list of faults. It returns `true` for the whole of `faults`.
pub fn shrink(faults: &[Fault], fails: &dyn Fn(&[Fault]) -> bool) -> Vec<Fault> {
    todo!("shrink: which faults can the failure do without?")
}
