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
      - uses: actions/checkout@v4
        with:
          # The last release is built from the history.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      # A runner lacks the test sets of other projects. With CI=true the script would stop; so it names the tests that it leaves out.
      - run: CI=false .ci/full
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-results
          path: artifacts/test-results
