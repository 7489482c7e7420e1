# This workflow only prepares a machine. The checks are in .ci/run.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # The checks of a release need Debian 12, and many checks need root and namespaces.
    container:
      image: node:24-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: tools/interop/etcd/go.mod
          cache-dependency-path: tools/interop/*/go.sum
      - name: Let root use git in the checkout, which belongs to the runner's user
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - name: Install the programs that set up network namespaces
        run: apt-get update && apt-get install --yes --no-install-recommends iproute2
      - run: .ci/run
