name: Nightly

on:
  schedule:
    - cron: "41 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  exhaustive:
    uses: ./.github/workflows/stage.yml
    with:
      stage: exhaustive
      minutes: 330
  macos:
    uses: ./.github/workflows/stage.yml
    with:
      stage: macos
