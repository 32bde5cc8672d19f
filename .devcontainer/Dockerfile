# The tag has no version, because that would be the image's and would pin an old Rust.
FROM mcr.microsoft.com/devcontainers/rust:bookworm

RUN apt-get update \
    && apt-get install --yes --no-install-recommends curl etcd-client gdb golang-go jq procps python3 \
    && rm -rf /var/lib/apt/lists/*

# For the book's live clusters. The mask lets the container's user update the toolchain later.
RUN umask 002 && rustup target add wasm32-unknown-unknown
