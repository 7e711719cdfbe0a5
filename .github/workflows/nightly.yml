name: Nightly
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  campaign:
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    runs-on: ubuntu-latest
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - run: .ci/install --only afl++ rumur
        if: matrix.shard == 1
      - run: simulation/nightly ${{ matrix.shard }}/8
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: failure-${{ matrix.shard }}
          path: |
            failure-*
            artifacts/fuzz/findings
      - uses: actions/upload-artifact@v4
        if: matrix.shard == 1
        with:
          name: coverage
          path: artifacts/coverage/unreached.txt

  faults:
    strategy:
      fail-fast: false
      matrix:
        members: [3, 5]
    runs-on: ubuntu-latest
    container: &debian
      image: buildpack-deps:bookworm-scm
      options: --privileged --init --volume /dev:/dev
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
      - run: .ci/install
      - run: dotnet build Kernel.sln -c Release
      - run: tests/system/EndToEnd/FaultRuns/run --members ${{ matrix.members }} --minutes 60

  tests:
    runs-on: ubuntu-latest
    container: *debian
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
      - run: .ci/run
        # A push always gets the same random cases.
        env:
          QUORATE_TEST_SEED: ${{ github.run_number }}

  soak:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 10.0.x
      - run: .ci/install --only clang openssl
      - run: bench/soak/run --minutes 90
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: soak
          path: |
            artifacts/soak/soak.svg
            artifacts/soak/samples.jsonl
            artifacts/soak/*/log

  applications:
    runs-on: ubuntu-latest
    container: *debian
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
      - run: .ci/install clickhouse-server patroni
      - run: bench/applications/run
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: applications
          path: artifacts/applications
