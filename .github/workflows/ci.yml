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
