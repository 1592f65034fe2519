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
  MODE: ${{ github.event_name == 'schedule' && 'versions' || '' }}
jobs:
  parts:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
      - id: list
        shell: bash # with pipefail
        run: .ci/run list "$MODE" | jq -Rrn '"names=" + ([inputs] | tojson)' >>"$GITHUB_OUTPUT"
  test:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    runs-on: ubuntu-24.04
    # An hour more than the timeout that .ci/run gives to Go, for the installation and the builds.
    timeout-minutes: ${{ github.event_name == 'schedule' && 360 || 150 }}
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
      - uses: actions/checkout@v5
      - run: chown root:root . "$HOME" # git refuses a repository of another user
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26" # go.mod names the oldest release that works, which lacks security fixes
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - uses: mamba-org/setup-micromamba@v2 # .ci/run takes MinIO and PowerShell from conda-forge
        with:
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: |
            .cache/etcd
            .cache/rootfs
          # The first job to finish saves a key, so the parts that build little must not share theirs with the others.
          key: etcds-${{ contains(fromJSON('["lint", "test", "guards", "race", "units", "contrib"]'), matrix.part) && matrix.part || 'all' }}-${{ hashFiles('e2e/etcds/**', 'e2e/harness/machine/mkroot.sh') }}
      - run: .ci/run ${{ env.MODE }} ${{ matrix.part }}
  golangci:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26" # go.mod names the oldest release that works, which lacks security fixes
          check-latest: true
      - run: make golangci
