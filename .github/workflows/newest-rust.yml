# Tries the newest stable Rust, which many readers have. Nothing waits for this workflow: the others
# use a fixed version, so that a new warning cannot fail an unrelated change.
# It also shows that `cargo test-all` passes without root and without the other tools.
name: Newest Rust

on:
  schedule:
    - cron: "51 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  newest:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install stable --component clippy && rustup default stable
      - run: cargo test-all --locked --no-fail-fast
      - if: ${{ !cancelled() }}
        run: cargo clippy --workspace --all-targets --all-features --locked -- -D warnings

  reader:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        # The beta shows what readers will install in at most six weeks.
        toolchain: [stable, beta]
    env:
      RUSTUP_TOOLCHAIN: ${{ matrix.toolchain }}
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN"
      - run: .ci/reader
