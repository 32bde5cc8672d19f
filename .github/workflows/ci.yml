# The checks that must pass on main. They live in .ci/run, so that anyone can run them locally.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

env:
  CARGO_TERM_COLOR: always

jobs:
  all:
    name: .ci/run
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          # The upgrade test builds the previous release from the Git history.
          fetch-depth: 0
      - run: rustup update stable && rustup default stable
      - run: bash .ci/run

  readers:
    # Readers use all three operating systems.
    name: cargo test (${{ matrix.os }})
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: rustup update stable && rustup default stable
      - run: cargo test --locked
      - run: cargo test --locked -p ch14-key-value-store

  oldest:
    # The minimum supported Rust version, as stated in Cargo.toml and the README.
    name: rust-version
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install 1.90 --profile minimal
      - run: cargo +1.90 test --locked
      - run: cargo +1.90 test --locked -p ch14-key-value-store
