# A tag such as v1.2.3 builds the files of that release, checks them, and attaches them to a draft. A person publishes the draft.
name: release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          # .ci/tour clones this checkout.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - uses: azure/setup-helm@v4
      - name: Check that the tag names the version
        run: grep -F "<Version>${GITHUB_REF_NAME#v}</Version>" Directory.Build.props
      - name: Install redis-cli for the tour, and let it create a network namespace
        run: |
          sudo apt-get update
          sudo apt-get install -y --no-install-recommends redis-tools
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/build-release
      - run: .ci/tour artifacts/release
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: artifacts/release
          if-no-files-found: error
          compression-level: 0

  draft:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - run: sha256sum --check SHA256SUMS
      - run: >
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "Cluster ${GITHUB_REF_NAME#v}"
          --prerelease=${{ contains(github.ref_name, '-') }} ./*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
