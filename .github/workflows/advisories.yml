# Looks for dependencies with known vulnerabilities. This is separate from CI, because a new
# advisory should not fail an unrelated change.
name: Advisories

on:
  pull_request:
    paths: ["**/Cargo.lock", deny.toml]
  schedule:
    - cron: "43 4 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  advisories:
    strategy:
      fail-fast: false
      matrix:
        workspace: [., raft-kernel/versus, raft-kernel/fuzz, raft-kv/clients/rust]
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          rust-version: "1.100"
          manifest-path: ${{ matrix.workspace }}/Cargo.toml
          command: check advisories
          arguments: --workspace --locked
