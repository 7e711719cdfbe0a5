name: Release
on:
  push:
    tags: ["v[0-9]*"]
permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  build:
    needs: test
    runs-on: ubuntu-latest
    container:
      image: buildpack-deps:bookworm-scm
      options: --privileged --init --volume /dev:/dev
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0   # the version comes from the tag
      - uses: ./.github/actions/setup
      - run: .ci/release
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: artifacts/*.*
      - uses: actions/upload-artifact@v4
        with:
          name: checksums
          path: artifacts/SHA256SUMS

  # Only this job may write, and it runs neither code of the repository nor third-party actions.
  draft:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/download-artifact@v5
        with:
          merge-multiple: true
      - uses: actions/attest-build-provenance@v3
        with:
          subject-checksums: SHA256SUMS
      - uses: actions/attest-sbom@v3
        with:
          subject-path: "*.deb, quorate-*-linux-*.tar.gz"
          sbom-path: quorate.cdx.json
      - uses: actions/attest-sbom@v3
        with:
          subject-path: "quorate-*-docker.tar, quorate-*-oci.tar"
          sbom-path: quorate-image.cdx.json
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "$GITHUB_REF_NAME" --notes "" -- *
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}   # there is no checkout
