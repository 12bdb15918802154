name: published-files
description: Downloads the files of the release $TAG into artifacts/release, and gives .ci/publish its tools and addresses.

runs:
  using: composite
  steps:
    - uses: actions/setup-dotnet@0f4a354dd5547a28c70b7853dbd95d5b67886e73 # v6.1.0
      with:
        global-json-file: global.json
    - uses: azure/setup-helm@2f5e7bc67f1f9972ab16657bb795f36d8f04de0e # v5.1.0
    - shell: bash
      run: |
        sudo apt-get update
        sudo apt-get install -y --no-install-recommends buildah skopeo
        gh release download "$TAG" --dir artifacts/release
        echo "IMAGE_REPOSITORY=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_ENV"
        echo "CHART_REGISTRY=ghcr.io/${GITHUB_REPOSITORY,,}/charts" >>"$GITHUB_ENV"
      env:
        GH_TOKEN: ${{ github.token }}
