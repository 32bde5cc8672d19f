//! Generates the messages and the services.

// `protox` reads the description, so `protoc` need not be installed.
fn main() -> Result<(), Box<dyn std::error::Error>> {
    let folder = std::path::absolute("proto")?;
    println!("cargo::rerun-if-changed={}", folder.display());
    tonic_prost_build::configure()
        .build_client(false)
        .generate_default_stubs(true)
        .bytes(".")
        .compile_fds(protox::compile(["etcd.proto"], [folder])?)?;
    Ok(())
}
