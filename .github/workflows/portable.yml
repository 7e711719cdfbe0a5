# Servers are not supported on Windows or macOS, so these jobs block nothing. They are not part of CI, because a release waits for CI.
name: Windows and macOS
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read

jobs:
  portable:
    continue-on-error: true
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
