# When a person publishes the draft of release.yaml, this pushes its files. It then installs them as a stranger, without credentials.
name: publish

on:
  release:
    types: [published]

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  NUGET_SOURCE: nuget.org
  # GitHub may leave GITHUB_REF_NAME empty in a run that a release starts.
  TAG: ${{ github.event.release.tag_name }}

jobs:
  push:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
      packages: write
      id-token: write # for NuGet's trusted publishing
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          ref: refs/tags/${{ env.TAG }}
          persist-credentials: false
      - uses: ./.github/actions/published-files
      - name: Push the images and the chart
        run: |
          buildah login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$TOKEN"
          helm registry login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$TOKEN"
          .ci/publish push artifacts/release images chart
        env:
          TOKEN: ${{ github.token }}
      # The packages come last, because they cannot be taken back.
      - id: nuget
        uses: NuGet/login@8d196754b4036150537f80ac539e15c2f1028841 # v1.2.0
        with:
          user: ${{ vars.NUGET_USER }}
      - run: .ci/publish push artifacts/release packages
        env:
          NUGET_API_KEY: ${{ steps.nuget.outputs.NUGET_API_KEY }}

  install:
    needs: push
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          ref: refs/tags/${{ env.TAG }}
          persist-credentials: false
      - uses: ./.github/actions/published-files
      - run: .ci/publish check artifacts/release
      - run: docker run --rm "$IMAGE_REPOSITORY:${TAG#v}" version
