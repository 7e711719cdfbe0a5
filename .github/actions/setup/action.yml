name: Set up
description: Installs the .NET SDK of global.json and micromamba, and restores the downloads of earlier runs.
runs:
  using: composite
  steps:
    - uses: actions/setup-dotnet@v5
      with:
        global-json-file: global.json
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - uses: actions/cache@v4
      with:
        path: ~/.cache/quorate
        key: downloads-${{ github.job }}-${{ hashFiles('.ci/*') }}
