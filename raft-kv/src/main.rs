//! Runs a member, or a command for operators: see `--help`.

// Several threads take turns applying commands. The allocator of glibc keeps freed memory
// separately for each thread, so with glibc the process would grow far beyond the size of its data.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    // By default, freed memory returns to the operating system only after several seconds.
    mimalloc::option_set(mimalloc::sys::mi_option_purge_delay, 100);
    mimalloc::option_set(mimalloc::sys::mi_option_arena_purge_mult, 1);
    raft_kv::cli::main()
}
