name: ci
on:
  push:
    branches: [main]
  pull_request:
  workflow_call: # release.yml
  schedule:
    - cron: "0 2 * * 6"
permissions:
  contents: read
env:
  MODE: ${{ github.event_name == 'schedule' && 'versions' || 'all' }}
jobs:
  # The full run takes hours, so this job finds most mistakes within minutes.
  quick:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
      - run: make quick
  # The weekly run is too long for one job, so it has one for each suite.
  parts:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v7
      - id: list
        shell: bash # with pipefail
        run: if [ "$MODE" = versions ]; then e2e/suite/all.sh --list; else echo; fi | jq -Rrn '"names=" + ([inputs] | tojson)' >>"$GITHUB_OUTPUT"
  newer-go:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: stable
          cache: false
      - shell: bash # with pipefail
        run: .ci/newer-go | tee -a "$GITHUB_STEP_SUMMARY"
  test:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360 # more than Go's timeout, which prints what hangs
    # Most test hosts boot a view of this root directory, and the tests expect Debian 12's packages in it.
    container:
      image: buildpack-deps:bookworm
      # For namespaces and mounts, to reap orphans, and for the tests on ::1.
      options: --privileged --init --sysctl net.ipv6.conf.all.disable_ipv6=0
      volumes:
        - /dev:/dev # new loop devices
        - /tmp # a real file system, not an overlay
        - /var/tmp
    steps:
      # .ci/run would install zstd later, and a cache that was saved with it cannot be restored without it.
      - run: apt-get update -qq && apt-get install -y -qq zstd && chmod 1777 /tmp /var/tmp
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the last release is built from the history
      - run: chown root:root . "$HOME" # git refuses a repository of another user
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27" # go.mod names the oldest release that works, which lacks security fixes
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - uses: mamba-org/setup-micromamba@v3 # .ci/run takes some tools from conda-forge
        with:
          init-shell: none
      - uses: actions/cache@v6
        with:
          path: |
            .cache/etcd
            .cache/rootfs
          key: etcds-${{ hashFiles('e2e/etcds/**', 'e2e/harness/machine/mkroot.sh') }}
      - run: .ci/run ${{ env.MODE }} ${{ matrix.part }}
