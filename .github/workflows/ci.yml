name: CI

on: [push, pull_request]

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      # As root on Debian, the test command installs what it needs. The expected compiler errors are those of 1.95.
      image: rust:1.95-bookworm
      # Tests create user and network namespaces, and leave orphans for the first process to reap.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - run: rustup component add clippy rustfmt
      - run: .ci/run
