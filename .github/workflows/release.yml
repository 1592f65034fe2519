# Tests a tag, builds and signs its release, and uploads that as a draft:
# packaging/README.md
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/ci.yml
  release:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write # the draft
      id-token: write # the attestation
      attestations: write
    env:
      PROJECT_URL: ${{ github.server_url }}/${{ github.repository }}
      MAINTAINER: ${{ vars.MAINTAINER }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27" # go.mod names the oldest release that works, which lacks security fixes
          check-latest: true
          cache: false # of what other workflows wrote
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends minisign squashfs-tools
      - run: |
          if [ -e packaging/elastic-etcd.pub ]; then
            : "${SECRET:?users expect a signature, but the repository has no secret MINISIGN_KEY}"
            export MINISIGN_KEY=$RUNNER_TEMP/key
            printf '%s\n' "$SECRET" >"$MINISIGN_KEY"
          else
            echo "::warning::The release has no minisign signature: see packaging/README.md"
          fi
          make publish VERSION="$GITHUB_REF_NAME"
          rm -f "$RUNNER_TEMP/key"
        env:
          SECRET: ${{ secrets.MINISIGN_KEY }}
      - uses: actions/attest@v4
        # GitHub attests the builds of a private repository only with Enterprise Cloud.
        continue-on-error: ${{ github.event.repository.private }}
        with:
          subject-checksums: dist/SHA256SUMS
      - run: |
          case $GITHUB_REF_NAME in *-*) prerelease=true ;; *) prerelease=false ;; esac
          packaging/changelog.sh "$GITHUB_REF_NAME" |
            gh release create "$GITHUB_REF_NAME" --draft --prerelease=$prerelease --verify-tag \
              --title "$GITHUB_REF_NAME" --notes-file - dist/*etcd* dist/SHA256SUMS*
        env:
          GH_TOKEN: ${{ github.token }}
