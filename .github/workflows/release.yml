name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+", "v[0-9]+.[0-9]+.[0-9]+-*"]

permissions:
  contents: read

jobs:
  checks:
    uses: ./.github/workflows/checks.yml

  govulncheck:
    uses: ./.github/workflows/govulncheck.yml

  release:
    needs: [checks, govulncheck]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
      - uses: actions/setup-go@44694675825211faa026b3c33043df3e48a5fa00 # v6.0.0
        with:
          # The newest patch release. go.mod names the oldest, which lacks security fixes.
          go-version: "1.27"
          check-latest: true
          cache: false
      - name: Build the release
        run: make release VERSION="$GITHUB_REF_NAME"
      - name: Install each file and run the demo from it
        run: |
          sudo apt-get update -q
          sudo apt-get install -q -y rpm skopeo umoci man-db qemu-user-static
          # Ubuntu's images can exclude man pages, which the test reads.
          sudo rm -f /etc/dpkg/dpkg.cfg.d/excludes
          sudo env "PATH=$PATH" test/release/install.sh dist
      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          flags=(--draft --verify-tag --generate-notes)
          if [[ $GITHUB_REF_NAME == *-* ]]; then flags+=(--prerelease); fi
          gh release create "$GITHUB_REF_NAME" "${flags[@]}" dist/*
