#!/bin/sh
# manual.sh DIRECTORY: installs the README, the pages beside it, and docs/ in DIRECTORY, which is absolute or relative
# to the root of the repository.
set -eu
umask 022
to=$1
cd "$(dirname "$0")/.."

install -D -m 0644 -t "$to" README.md SECURITY.md CHANGELOG.md CONTRIBUTING.md LICENSE
install -D -m 0644 -t "$to/docs" docs/*.md docs/*.svg
for part in reference internals; do
    install -D -m 0644 -t "$to/docs/$part" "docs/$part"/*.md
done
