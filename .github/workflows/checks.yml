name: Checks

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: checks-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  checks:
    strategy:
      fail-fast: false
      matrix:
        stage: [demo, test, integration-cli, integration-other, lab, checks]
    uses: ./.github/workflows/stage.yml
    with:
      stage: ${{ matrix.stage }}
