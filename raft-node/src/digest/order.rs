//! Decides whether the order of a sequence is part of the state.
//!
//! To `serde`, a `Vec` and a `HashSet` are both sequences, so only the name of the type tells them
//! apart. The order counts only for types that are known to be lists. If a compiler spells their
//! names differently, a digest notices less, but raises no false alarm.

const WRAPPERS: [&str; 6] = ["Box", "Arc", "Cow", "RefCell", "Mutex", "RwLock"];
const LISTS: [&str; 3] = ["Vec", "VecDeque", "LinkedList"];

/// Whether this result of [`std::any::type_name`] is a list that a state can own. A list of
/// references was collected during serialization, perhaps from a set.
pub(super) fn is_list(name: &str) -> bool {
    let name = name.trim_start_matches('&').trim_start_matches("'_, ");
    let is_owned = |element: &str| !element.trim_start_matches('(').starts_with('&');
    if let Some(element) = name.strip_prefix('[') {
        return is_owned(element);
    }
    let Some((path, inner)) = name.split_once('<') else {
        return name == "serde_json::value::Value";
    };
    let is_std = matches!(path.split(':').next(), Some("alloc" | "core" | "std"));
    let last = path.rsplit(':').next().unwrap_or(path);
    is_std
        && (LISTS.contains(&last) && is_owned(inner) || WRAPPERS.contains(&last) && is_list(inner))
}

/// Whether the type `declared` is serialized as another one, as with `#[serde(into)]`. The lists of
/// that one may have been collected from sets.
pub(super) fn is_converted(declared: &str, serialized_as: &str) -> bool {
    !declared.contains(serialized_as)
}

/// An address on the stack, beyond the frame of the caller.
#[inline(never)]
fn stack_position() -> usize {
    let local = 0_u8;
    std::ptr::from_ref(std::hint::black_box(&local)).addr()
}

/// Whether `value` is a local variable of serialization code, and so no part of the state. `start`
/// is an address in a frame from which that code was called.
///
/// By their names, `into` looks like `rename`, or like a struct in a variant with `tag`. But only
/// `into` makes a copy.
#[inline]
pub(super) fn is_temporary<T: ?Sized>(value: &T, start: usize) -> bool {
    let end = stack_position();
    (start.min(end)..=start.max(end)).contains(&std::ptr::from_ref(value).addr())
}
