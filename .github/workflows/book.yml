# Publishes the book to GitHub Pages, with the documentation of the engine and raft-node under /api.
# It does not wait for the workflow CI, so that a fault elsewhere cannot keep the book offline.
name: Book

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read
  pages: write
  id-token: write

# Deploy one run at a time. A newer run waits instead of cancelling the one in progress.
concurrency:
  group: pages
  cancel-in-progress: false

jobs:
  publish:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - uses: actions/checkout@v7
      - run: |
          rustup toolchain install 1.100 --profile minimal && rustup default 1.100
          rustup target add wasm32-unknown-unknown
      - id: pages
        uses: actions/configure-pages@v6
      - uses: Swatinem/rust-cache@v2
      # The next step copies the results into the book.
      - name: Compile the labs' changed engines for the playground
        run: cargo lab module
      - name: Build the book for the address that it will have
        run: cargo book build --api
        env:
          BOOK_URL: ${{ steps.pages.outputs.base_url }}
          MDBOOK_OUTPUT__HTML__GIT_REPOSITORY_URL: ${{ github.server_url }}/${{ github.repository }}
          MDBOOK_OUTPUT__HTML__EDIT_URL_TEMPLATE: ${{ github.server_url }}/${{ github.repository }}/edit/main/{path}
      - uses: actions/upload-pages-artifact@v5
        with:
          path: target/book
      - id: deployment
        uses: actions/deploy-pages@v5
