# A tag publishes a release. The steps are in tools/publish; see docs/internals/releases.md.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  OCI_REGISTRY: ghcr.io

defaults:
  run:
    # Only with an explicit bash does a failure within a pipeline fail the step.
    shell: bash

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: node:26-bookworm
      # Some checks keep their data in /dev/shm, which has 64 MiB by default.
      options: --privileged --init --shm-size=8g
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - run: node tools/publish/main.ts check
      # Fails unless the committed record has a pass of the whole gate on these sources.
      - run: node tools/suites/gate.ts
      - uses: ./.github/actions/machine
      - run: npm ci
      - run: node tools/system-programs.ts
      - run: npm run release
        env:
          DEBFULLNAME: ${{ vars.DEBFULLNAME }}
          DEBEMAIL: ${{ vars.DEBEMAIL }}
      - run: npm run suite -- release-check release 2>&1 | node tools/suites/skips.ts
      - run: node tools/publish/main.ts pack release
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: release
          path: release
          compression-level: 0
          if-no-files-found: error

  # After a failure, run only this job again: a second build has other bytes, which are refused.
  publish:
    needs: build
    runs-on: ubuntu-24.04
    # The script waits up to an hour for npm's scan of the new version.
    timeout-minutes: 120
    container: node:26-bookworm
    # Two tags at once could move `latest` backwards.
    concurrency: publish
    permissions:
      contents: write
      packages: write
      attestations: write
      # npm knows this workflow as a trusted publisher by its identity, and needs no token.
      id-token: write
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131 # v7.0.0
        with:
          name: release
          path: release
      # An attestation goes into a public log, so this step comes first.
      - run: NPM_REGISTRY=$(npm config get registry) node tools/publish/main.ts rights release
        env:
          GITHUB_TOKEN: ${{ github.token }}
      # SHA256SUMS, and each file that it lists.
      - uses: actions/attest-build-provenance@977bb373ede98d70efdf65b84cb5f73e068dcc2a # v3.0.0
        with:
          subject-path: release/*
      - run: NPM_REGISTRY=$(npm config get registry) node tools/publish/main.ts upload release
        env:
          GITHUB_TOKEN: ${{ github.token }}

  # The generator's packages run here. So this job may not write, and begins when the release is out.
  build-site:
    needs: publish
    # A prerelease has a hyphen, and before the first stable release GitHub has no latest one.
    if: ${{ !contains(github.ref_name, '-') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    container: node:26-bookworm
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - id: pages
        uses: actions/configure-pages@983d7736d9b0ae728b81ab479565c72886d7745b # v5.0.0
      - run: npm run site -- --build --base "$BASE_PATH"
        env:
          BASE_PATH: ${{ steps.pages.outputs.base_path }}
      - uses: actions/upload-pages-artifact@fc324d3547104276b827a68afc52ff2a11cc49c9 # v5.0.0
        with:
          path: site/dist
          # The default of one day could end before a failed `publish-site` is repeated.
          retention-days: 30

  publish-site:
    needs: build-site
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    concurrency: publish-site
    environment: github-pages
    permissions:
      contents: read
      pages: write
      id-token: write
    steps:
      # `publish` has marked the highest stable version. A patch of an older one leaves the site.
      - id: latest
        run: gh api "repos/$GITHUB_REPOSITORY/releases/latest" --jq '"tag=" + .tag_name' >> "$GITHUB_OUTPUT"
        env:
          GH_TOKEN: ${{ github.token }}
      - if: steps.latest.outputs.tag == github.ref_name
        uses: actions/deploy-pages@cd2ce8fcbc39b97be8ca5fce6e763baed58fa128 # v5.0.0
