name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read

jobs:
  linux:
    runs-on: ubuntu-latest
    # The tests need Debian's packages, and create namespaces and block devices.
    container:
      image: buildpack-deps:bookworm-scm
      options: --privileged --init --volume /dev:/dev
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
      - run: .ci/run

  portable:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - run: dotnet test Kernel.sln -c Release
        # As on a developer's machine. CI=true selects the full run, which needs Debian's packages.
        env:
          CI: "false"
      - run: dotnet test tests/integrations -c Release
        env:
          CI: "false"
      - run: dotnet test tests/coyote -c Release
        env:
          CI: "false"
      - run: dotnet test hosts/samples/Shop.Tests -c Release
        env:
          CI: "false"
