# A tag such as v1.2.3 builds the files of that release once, tests those files, and attaches them to a draft.
# A person publishes the draft, which starts publish.yaml.
name: release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  test:
    uses: ./.github/workflows/test.yaml
    with:
      systems: '["ubuntu-24.04", "ubuntu-24.04-arm"]'

  full:
    uses: ./.github/workflows/full.yaml

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      RepositoryUrl: ${{ github.server_url }}/${{ github.repository }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - uses: azure/setup-helm@v4
      - name: Check that the tag names the version
        run: grep -F "<Version>${GITHUB_REF_NAME#v}</Version>" Directory.Build.props
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends buildah qemu-user-static
      - run: IMAGE_REPOSITORY=ghcr.io/${GITHUB_REPOSITORY,,} .ci/build-release
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: artifacts/release
          if-no-files-found: error
          compression-level: 0

  check:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        system: [ubuntu-24.04]
        check: [image, tour, install, deploy, compose, publish]
        include:
          - {system: ubuntu-24.04-arm, check: image}
          - {system: ubuntu-24.04-arm, check: tour}
    runs-on: ${{ matrix.system }}
    timeout-minutes: 90
    env:
      PLATFORM: ${{ endsWith(matrix.system, '-arm') && 'linux-arm64' || 'linux-x64' }}
    steps:
      - uses: actions/checkout@v4
        with:
          # The scripts clone this checkout, and read the charts of earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - uses: azure/setup-helm@v4
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: artifacts/release
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends buildah podman redis-tools skopeo sqlite3
      # The runner's Docker has brought runc.
      - if: matrix.check == 'image'
        run: sudo .ci/image artifacts/release/cluster-*-"$PLATFORM"-image.tar
      - if: matrix.check == 'tour'
        run: sudo env "PATH=$PATH" .ci/tour artifacts/release archive tool source image
      - if: matrix.check == 'install'
        run: |
          dotnet build tests/Cluster.Hosting.Tests -c Release
          .ci/install artifacts/release
      - if: matrix.check == 'deploy'
        uses: mamba-org/setup-micromamba@v2
      - if: matrix.check == 'deploy'
        run: |
          sudo apt-get install -y --no-install-recommends prometheus
          tar -xzf artifacts/release/cluster-*-linux-x64.tar.gz -C artifacts
          sudo env "PATH=$PATH" .ci/deploy artifacts/cluster-*-linux-x64
      - if: matrix.check == 'compose'
        run: |
          docker load --input artifacts/release/cluster-*-linux-x64-image.tar
          for n in 1 2 3; do docker tag "localhost/cluster:${GITHUB_REF_NAME#v}" "cluster-node-$n"; done
          printf 'CLUSTER_SECRET=%s\nCLUSTER_OPTIONS=-D cluster.defaults=0.5\n' "$(openssl rand -hex 32)" >.env
          docker compose up --wait --no-build
          [ "$(redis-cli -p 7379 set a 1)" = OK ]
          [ "$(redis-cli -p 7381 get a)" = 1 ]
          docker compose down
      - if: matrix.check == 'publish'
        run: sudo env "PATH=$PATH" .ci/publish-trial artifacts/release

  draft:
    needs: [test, full, check]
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
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "Cluster ${GITHUB_REF_NAME#v}" --generate-notes
          --prerelease=${{ contains(github.ref_name, '-') }} ./*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
