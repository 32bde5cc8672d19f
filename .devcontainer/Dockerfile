# The tag has no version, because that would be the image's and would pin an old Rust.
FROM mcr.microsoft.com/devcontainers/rust:bookworm

RUN apt-get update \
    && apt-get install --yes --no-install-recommends curl etcd-client gdb golang-go jq procps python3 \
    && rm -rf /var/lib/apt/lists/*

# The image has the Rust of the day it was built, which can be older than Cargo.toml requires.
# The target is for the book's live clusters. `chmod` lets the container's user update the toolchain.
RUN rustup toolchain install stable --no-self-update --profile minimal \
        --component clippy,rust-analyzer,rust-src,rustfmt --target wasm32-unknown-unknown \
    && rustup default stable \
    && chmod -R a+w "$(rustc --print sysroot)" "$RUSTUP_HOME/update-hashes"
