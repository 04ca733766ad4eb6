name: Vulnerabilities

on:
  push:
    branches: [main]
  pull_request:
  # New advisories also affect code that has not changed.
  schedule:
    - cron: "23 5 * * 1"
  workflow_call:

permissions:
  contents: read

jobs:
  govulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    env:
      CGO_ENABLED: "0"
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
      - run: go run golang.org/x/vuln/cmd/govulncheck@v1.9.0 ./cmd/salvor
