name: Set up
description: Installs the .NET 10 SDK and micromamba, and restores the downloads of earlier runs.
runs:
  using: composite
  steps:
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
