# Runs .ci/full for each change of main, and before a release. The tests need root and Debian's packages, so they run in its container.
name: full

on:
  push:
    branches: [main]
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: full-${{ github.ref }}

jobs:
  full:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    container:
      image: debian:12
      # The scenarios make network namespaces and mount small disks. The init process collects those that a killed parent has left.
      options: --privileged --init
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl git bzip2 libicu72 procps
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # The last release is built from the history.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-dotnet@0f4a354dd5547a28c70b7853dbd95d5b67886e73 # v6.1.0
        with:
          global-json-file: global.json
      - uses: mamba-org/setup-micromamba@f457c30a868e4760d3a6fcea5f25dc655b8edf39 # v3.2.1
        with:
          init-shell: none
      # A runner lacks the test sets of other projects. With CI=true the script would stop; so it names the tests that it leaves out.
      - run: CI=false .ci/full
      - if: failure()
        uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        with:
          name: test-results
          path: artifacts/test-results
