# One pull request a month for each ecosystem.
version: 2
updates:
  - package-ecosystem: cargo
    directories: [/, /raft-kernel/fuzz, /raft-kernel/versus, /raft-kv/clients/rust]
    schedule:
      interval: monthly
    groups:
      crates:
        patterns: ["*"]
    # Cargo.toml says why these are pinned.
    ignore:
      - dependency-name: bincode
      - dependency-name: turmoil
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
  - package-ecosystem: npm
    directories: [/tools/browser, /tools/test/lint]
    schedule:
      interval: monthly
    groups:
      npm:
        patterns: ["*"]
  - package-ecosystem: pip
    directories: [/raft-kv/clients/python, /tools/test/lint]
    schedule:
      interval: monthly
    groups:
      python:
        patterns: ["*"]
