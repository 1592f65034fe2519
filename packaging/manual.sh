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

# A former path gets a copy and not a symbolic link, because the relative links of the page have to start in docs/.
grep -v '^#' packaging/former-pages.txt | while read -r former page; do
    case $page in
    */*) sed -E -e "s|\]\(([a-z][a-z0-9.-]*\.md)|](${page%/*}/\1|g" -e 's|\]\(\.\./|](|g' "docs/$page" ;;
    *) cat "docs/$page" ;;
    esac >"$to/docs/$former"
done
