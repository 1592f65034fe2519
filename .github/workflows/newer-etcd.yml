# Fails while etcd has a newer patch release than one that we package.
name: newer-etcd
on:
  schedule:
    - cron: "17 5 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: stable
          cache: false
      - shell: bash # with pipefail
        run: .ci/newer-etcd | tee -a "$GITHUB_STEP_SUMMARY"
