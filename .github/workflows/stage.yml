name: One stage of .ci/run

on:
  workflow_call:
    inputs:
      stage:
        type: string
        required: true
      minutes:
        type: number
        default: 120

permissions:
  contents: read

jobs:
  stage:
    name: ${{ inputs.stage }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.minutes }}
    env:
      IMAGE: golang:1.27-bookworm
      STAGE: ${{ inputs.stage }}
    steps:
      - uses: actions/checkout@08c6903cd8c0fde910a37f88322edcfb5dd907a8 # v5.0.0
        with:
          persist-credentials: false
          fetch-depth: 0 # make lint compares with an earlier commit
      - name: Free disk space
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      - name: Find the version of Go
        id: go
        run: |
          version=$(docker run --rm "$IMAGE" go env GOVERSION)
          echo "version=$version" >>"$GITHUB_OUTPUT"
      # Compiled packages, servers and the linter. The lab's root file systems are left out,
      # because the cache does not keep owners or device files.
      - uses: actions/cache@0057852bfaa89a56745cba8c7296529d2fc39830 # v4.3.0
        with:
          path: |
            ~/ci-cache/go-build
            ~/ci-cache/salvor/etcds
            ~/ci-cache/salvor/lab/bin
            ~/ci-cache/salvor/tools
          key: ${{ inputs.stage }}-${{ steps.go.outputs.version }}-${{ hashFiles('**/go.sum', 'lab/build/programs.go') }}
          restore-keys: ${{ inputs.stage }}-${{ steps.go.outputs.version }}-
      # Go deletes the cache entries that are older than five days.
      - name: Prepare the cache
        run: |
          mkdir -p ~/ci-cache/go-build ~/ci-cache/salvor/{etcds,lab/bin,tools}
          find ~/ci-cache/go-build -exec touch {} +
          sudo chown -R root: ~/ci-cache
      # Debian 12's own Node.js is too old.
      - name: Get Node.js
        run: docker run --rm --volume ~/node:/out node:26-bookworm-slim cp -a /usr/local/. /out
      # The script needs root on Debian 12, and its tests create namespaces, cgroups and mounts.
      # The volumes hold overlay mounts, which cannot be stacked on the container's own overlay.
      - name: Run .ci/run
        run: |
          docker run --rm --init --privileged --cgroupns=host \
            --volume /tmp --volume ~/ci-cache:/root/.cache --volume /var/lib/salvor-lab \
            --volume /lib/modules:/lib/modules:ro --volume ~/node:/opt/node:ro \
            --volume "$PWD:/src" --workdir /src --env STAGE \
            "$IMAGE" \
            sh -c 'git config --system safe.directory /src && PATH=$PATH:/opt/node/bin exec .ci/run "$STAGE"'
      - name: Make the cache readable for saving
        run: sudo chown -R "$USER" ~/ci-cache
