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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@0f4a354dd5547a28c70b7853dbd95d5b67886e73 # v6.1.0
        with:
          global-json-file: global.json
      - uses: azure/setup-helm@2f5e7bc67f1f9972ab16657bb795f36d8f04de0e # v5.1.0
      - name: Check that the tag names the version
        run: grep -F "<Version>${GITHUB_REF_NAME#v}</Version>" Directory.Build.props
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends buildah qemu-user-static
      - run: IMAGE_REPOSITORY=ghcr.io/${GITHUB_REPOSITORY,,} .ci/build-release
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # The scripts clone this checkout, and read the charts of earlier releases.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-dotnet@0f4a354dd5547a28c70b7853dbd95d5b67886e73 # v6.1.0
        with:
          global-json-file: global.json
      - uses: azure/setup-helm@2f5e7bc67f1f9972ab16657bb795f36d8f04de0e # v5.1.0
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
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
        uses: mamba-org/setup-micromamba@f457c30a868e4760d3a6fcea5f25dc655b8edf39 # v3.2.1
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
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
        with:
          name: release
      - run: sha256sum --check SHA256SUMS
      - run: >
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "Cluster ${GITHUB_REF_NAME#v}" --generate-notes
          --prerelease=${{ contains(github.ref_name, '-') }} ./*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
