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
    timeout-minutes: ${{ github.event_name == 'schedule' && 300 || 90 }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache-dependency-path: "**/go.sum"
      - uses: mamba-org/setup-micromamba@v2 # .ci/run takes MinIO from conda-forge
      - uses: actions/cache@v4
        with:
          path: .cache
          key: etcds-${{ hashFiles('e2e/etcds/**', 'e2e/harness/machine/mkroot.sh') }}
      - run: sudo -E env "PATH=$PATH" .ci/run ${{ github.event_name == 'schedule' && 'versions' || 'test-all' }}
  golangci:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: make golangci
