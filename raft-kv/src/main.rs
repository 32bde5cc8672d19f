//! Runs a member, or a command for operators: see `--help`.

// Several threads take turns applying commands. The allocator of glibc keeps freed memory
// separately for each thread, so with glibc the process would grow far beyond the size of its data.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    raft_kv::cli::main()
}
