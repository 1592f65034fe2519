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
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ github.event_name == 'schedule' && 360 || 150 }}
    # Most test hosts boot a view of this root directory, and the tests expect Debian 12's packages in it.
    container:
      image: buildpack-deps:bookworm
      options: --privileged --init # for namespaces and mounts, and to reap orphans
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
      - uses: mamba-org/setup-micromamba@v2 # .ci/run takes MinIO from conda-forge
        with:
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: |
            .cache/etcd
            .cache/rootfs
          key: etcds-${{ hashFiles('e2e/etcds/**', 'e2e/harness/machine/mkroot.sh') }}
      - run: .ci/run ${{ github.event_name == 'schedule' && 'versions' || 'test-all' }}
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
