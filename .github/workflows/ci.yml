# The checks that must pass on main. They live in .ci/run, so that anyone can run them locally.
# A pull request runs the suites whose inputs it changes, a push runs all but `cross`, and the
# nightly run checks everything with new seeds. None of them trusts .ci/passed.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

# A new commit in a pull request cancels the run for the previous one.
concurrency:
  group: ci-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

env:
  CARGO_TERM_COLOR: always
  CI_SEED: ${{ github.event_name == 'schedule' && github.run_id || '' }}
  # The options of .ci/run. Without any, it would leave out the slowest suites.
  OPTIONS: >-
    ${{ github.event_name == 'pull_request' && format('--since {0}', github.event.pull_request.base.sha)
    || github.event_name != 'push' && '--all' || '--slow' }}

jobs:
  plan:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    outputs:
      lanes: ${{ steps.list.outputs.lanes }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - id: list
        shell: bash
        run: |
          read -ra options <<<"$OPTIONS"
          lanes=$(bash .ci/run --list "${options[@]}" | jq -Rnc '[inputs]')
          echo "lanes=$lanes" >>"$GITHUB_OUTPUT"

  lanes:
    name: .ci/run ${{ matrix.lane }}
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        lane: ${{ fromJSON(needs.plan.outputs.lanes) }}
    runs-on: ubuntu-latest
    # As root on Debian, .ci/run installs its own tools. The privileges allow namespaces, cgroups and
    # mounts: for the rehearsal, network partitions, power failures and small disks. The host's /dev
    # has the loop devices that are created while the tests run.
    container:
      image: rust:1.100-bookworm
      options: --privileged --init --sysctl net.ipv6.conf.all.disable_ipv6=0
      volumes: ["/dev:/dev"]
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with:
          # The releases and a pull request's base come from the Git history.
          fetch-depth: 0
      # The checkout belongs to the runner's user, and not to root.
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.lane }}
          workspaces: |
            . -> ${{ contains(fromJSON('["lint", "labs", "cross"]'), matrix.lane) && 'target/background' || 'target' }}
            raft-kv/clients/rust -> target
      # This comes second so that it is saved first, before rust-cache cleans the target directory.
      - uses: actions/cache@v6
        if: matrix.lane == 'test' || matrix.lane == 'kv'
        with:
          path: target/releases
          key: releases-bookworm-${{ matrix.lane }}-${{ hashFiles('.ci/previous-release') }}
      - name: Fetch the test scripts of etcd-io/raft
        if: matrix.lane == 'test'
        env:
          COMMIT: cdfbeed3149e6dd1c7881853d8ed5993ffcd6be2
        run: |
          git init --quiet "$RUNNER_TEMP/etcd-raft"
          cd "$RUNNER_TEMP/etcd-raft"
          git fetch --quiet --depth 1 https://github.com/etcd-io/raft "$COMMIT"
          git checkout --quiet FETCH_HEAD
          echo "ETCD_RAFT_DIR=$PWD" >>"$GITHUB_ENV"
      # Otherwise .ci/recent-etcd would take whichever version Debian's unstable suite has today.
      - name: Fetch a fixed release of etcd
        if: matrix.lane == 'test' || matrix.lane == 'deploy'
        shell: bash
        env:
          VERSION: v3.5.30
          SHA256: a495115162845640be08c6cda069ff961260dbced53207c5a83b1b006ff2ea8e
        run: |
          cd "$RUNNER_TEMP"
          name=etcd-$VERSION-linux-amd64
          curl -fsSLO --retry 3 "https://github.com/etcd-io/etcd/releases/download/$VERSION/$name.tar.gz"
          sha256sum --check <<<"$SHA256  $name.tar.gz"
          tar -xzf "$name.tar.gz" --no-same-owner
          "$name/etcd" --version
          echo "RECENT_ETCD=$PWD/$name/etcd" >>"$GITHUB_ENV"
      - uses: actions/setup-node@v7
        if: matrix.lane == 'lint' || matrix.lane == 'teaching' || matrix.lane == 'book'
        with:
          node-version: 26
      # .ci/kubernetes installs Kubernetes with it, and the lane `lint` actionlint and cargo-deny.
      - uses: mamba-org/setup-micromamba@v3
        if: matrix.lane == 'deploy' || matrix.lane == 'book' || matrix.lane == 'lint'
        with:
          init-shell: none
      - name: Run the lane
        shell: bash
        env:
          LANE: ${{ matrix.lane }}
          # Unlike CI=true, this also requires ETCD_RAFT_DIR.
          REQUIRE_ALL_CHECKS: "1"
        run: |
          read -ra options <<<"$OPTIONS"
          bash .ci/run "${options[@]}" "$LANE"

  container:
    name: Dockerfile and Compose file
    needs: plan
    if: contains(fromJSON(needs.plan.outputs.lanes), 'deploy')
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - run: sudo apt-get -q update && sudo apt-get -qy install --no-install-recommends etcd-client
      - run: .ci/container

  readers:
    # Readers use all three operating systems. The lane `test` covers Linux.
    name: cargo test (${{ matrix.os }})
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - uses: Swatinem/rust-cache@v2
      - run: cargo test-all --locked --no-fail-fast

  workspace:
    # The lanes run these tests too, but not with the features of all packages at once.
    name: cargo test --workspace
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - run: cargo test --workspace --locked --no-fail-fast

  languages:
    # The lane `teaching` covers Linux, with Debian's old Go. This has current versions.
    name: raft-grader (${{ matrix.os }})
    needs: plan
    if: contains(fromJSON(needs.plan.outputs.lanes), 'teaching')
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - uses: Swatinem/rust-cache@v2
      - uses: actions/setup-python@v7
        with:
          python-version: "3.x"
      - uses: actions/setup-go@v7
        with:
          go-version: stable
          cache: false
      - run: cargo exercise check raft.6 --run "python solution.py"
        working-directory: exercises/raft/python
      - run: cargo exercise check raft.6 --run "go run ./solution"
        working-directory: exercises/raft/go

  oldest:
    # The minimum supported Rust version, as stated in Cargo.toml and the README.
    name: rust-version
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - uses: Swatinem/rust-cache@v2
      - run: cargo check --locked --workspace --all-targets
