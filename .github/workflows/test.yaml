# Runs the README's test command for each change. A release calls it too, for Linux.
name: test

on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:
    inputs:
      systems:
        description: The runners, as a JSON array
        type: string
        required: true

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        system: ${{ fromJSON(inputs.systems || '["ubuntu-24.04", "ubuntu-24.04-arm", "windows-2025", "macos-15"]') }}
    runs-on: ${{ matrix.system }}
    timeout-minutes: 60
    steps:
      - if: runner.os == 'Windows'
        run: git config --global core.longpaths true
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v4
        with:
          global-json-file: global.json
      - run: dotnet test Cluster.sln -c Release
