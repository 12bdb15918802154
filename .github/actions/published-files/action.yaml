name: published-files
description: Downloads the files of this tag's release into artifacts/release, and gives .ci/publish its tools and addresses.

runs:
  using: composite
  steps:
    - uses: actions/setup-dotnet@v4
      with:
        global-json-file: global.json
    - uses: azure/setup-helm@v4
    - shell: bash
      run: |
        sudo apt-get update
        sudo apt-get install -y --no-install-recommends buildah skopeo
        gh release download "$GITHUB_REF_NAME" --dir artifacts/release
        echo "IMAGE_REPOSITORY=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_ENV"
        echo "CHART_REGISTRY=ghcr.io/${GITHUB_REPOSITORY,,}/charts" >>"$GITHUB_ENV"
      env:
        GH_TOKEN: ${{ github.token }}
