# A tag such as v0.1.0 publishes the archives of tools/release/make, and an image of raft-kv.
# Started by hand, the workflow builds and checks all of this, but publishes nothing.
name: Release

on:
  push:
    tags: ["v[0-9]*"]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  version:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    permissions:
      contents: read
      pages: read
    outputs:
      book: ${{ steps.pages.outputs.base_url }}
    steps:
      - uses: actions/checkout@v7
      # Without a published book, the grader's pages link to `cargo book`.
      - id: pages
        uses: actions/configure-pages@v6
        continue-on-error: true
      - name: Cargo.toml and CHANGELOG.md must have the tag's version
        if: github.event_name == 'push'
        run: |
          grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
          grep -Fx "## ${GITHUB_REF_NAME#v}" CHANGELOG.md

  programs:
    needs: version
    strategy:
      fail-fast: false
      matrix:
        include:
          # The programs need the libc that they were built with, or a newer one. This is the
          # Debian release of raft-kv/deploy/Dockerfile.
          - { os: ubuntu-24.04, container: "rust:1.100-bookworm" }
          - { os: ubuntu-24.04-arm, container: "rust:1.100-bookworm" }
          - { os: macos-latest }
          - { os: windows-latest }
    runs-on: ${{ matrix.os }}
    container: ${{ matrix.container }}
    timeout-minutes: 60
    env:
      # Without this, users would have to install the Visual C++ runtime.
      CARGO_TARGET_X86_64_PC_WINDOWS_MSVC_RUSTFLAGS: -C target-feature=+crt-static
      BOOK_URL: ${{ needs.version.outputs.book }}
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v7
      - if: runner.os == 'Linux'
        run: |
          apt-get -q update && apt-get -qy install --no-install-recommends etcd-client python-is-python3
          echo REQUIRE_ALL_CHECKS=1 >>"$GITHUB_ENV"
      - if: runner.os != 'Linux'
        run: rustup toolchain install 1.100 --profile minimal && rustup default 1.100
      - if: runner.os == 'macOS'
        run: brew install etcd
      - run: python tools/release/make raft-kv raft-grader
      - run: tools/release/check target/archives/*.${{ runner.os == 'Windows' && 'zip' || 'tar.gz' }}
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.os }}
          path: target/archives

  crates-and-book:
    needs: version
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: |
          rustup toolchain install 1.100 --profile minimal && rustup default 1.100
          rustup target add wasm32-unknown-unknown
      - run: tools/release/make raft-crates raft-book
        env:
          MDBOOK_OUTPUT__HTML__GIT_REPOSITORY_URL: ${{ github.server_url }}/${{ github.repository }}
      - run: tools/release/check target/archives/*.tar.gz
      - uses: actions/upload-artifact@v7
        with:
          name: crates-and-book
          path: target/archives

  image:
    needs: [programs, crates-and-book]
    strategy:
      matrix:
        include:
          - { os: ubuntu-24.04, arch: amd64 }
          - { os: ubuntu-24.04-arm, arch: arm64 }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 15
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: ${{ matrix.os }}
          path: target/archives
      - name: Build the image, with the archive in place of the Dockerfile's stage `build`
        run: |
          installed=$RUNNER_TEMP/build/installed
          mkdir -p "$installed"/{bin,share}
          tar -xzf target/archives/raft-kv-*.tar.gz -C "$installed/share"
          mv "$installed/share/raft-kv/raft-kv" "$installed/bin"
          docker build --file raft-kv/deploy/Dockerfile --build-context "build=$RUNNER_TEMP/build" \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" --tag raft-kv .
      - name: Start a member
        run: |
          docker run --detach --name member raft-kv
          docker exec member curl -fsS --retry 6 --retry-all-errors http://127.0.0.1:2381/readyz
      - if: github.event_name == 'push'
        env:
          GH_TOKEN: ${{ github.token }}
          ARCH: ${{ matrix.arch }}
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,}/raft-kv:${GITHUB_REF_NAME#v}-$ARCH
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker tag raft-kv "$image"
          docker push "$image"

  publish:
    if: github.event_name == 'push'
    needs: image
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          path: target/archives
          merge-multiple: true
      - env:
          GH_TOKEN: ${{ github.token }}
        run: |
          image=ghcr.io/${GITHUB_REPOSITORY,,}/raft-kv:${GITHUB_REF_NAME#v}
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
          changelog=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md
          gh release create "$GITHUB_REF_NAME" target/archives/* --verify-tag \
            --notes "Read [the changelog]($changelog) before you upgrade. The container image is \`$image\`."
