name: Set up
description: Installs the .NET 10 SDK and micromamba, and restores the downloads of earlier runs.
runs:
  using: composite
  steps:
    # In a container the checkout belongs to another user, and git would refuse to read it.
    - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      shell: bash
    # The SDK does not start without ICU, which neither the container nor setup-dotnet provides.
    - run: .ci/install --only libicu72
      shell: bash
    - uses: actions/setup-dotnet@v5
      with:
        dotnet-version: 10.0.x
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - uses: actions/cache@v4
      with:
        path: ~/.cache/quorate
        key: downloads-${{ github.job }}-${{ hashFiles('.ci/*') }}
