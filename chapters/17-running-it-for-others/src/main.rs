//! Runs a member, or a command for operators: see `--help`.

// Several threads take turns applying commands. The allocator of glibc keeps freed memory
// separately for each thread, so with glibc the process would grow far beyond the size of its data.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    if std::env::args_os().len() == 1 {
        eprintln!("This is one member of raft-kv. In another terminal, try `etcdctl put a 1`.");
        eprintln!("Ctrl-C stops it, and `--help` lists the commands for operators.");
    }
    raft_kv::cli::main()
}
