#!/bin/sh
# package-version.sh VERSION: prints the version of the deb and the rpm for VERSION, which is a tag or the output of
# "git describe". dpkg and rpm sort the results by the age of the sources.
# docs/reference/packages.md shows the formats.
set -eu
version=$1
cd "$(dirname "$0")/.."

# Packages allow no dash in a version. A tilde sorts before everything, so 1.2.0~rc.1 is older than 1.2.0.
of_tag() {
    printf '%s\n' "$1" | sed -E 's/^v//; s/-(alpha|beta|rc)/~\1/; s/-/+/; s/-/./g'
}

has_all_history() {
    [ -e .git ] && [ "$(git rev-parse --is-shallow-repository)" = false ]
}

stamp() { # OPTION... of date
    date -u "$@" +%Y%m%d%H%M%S
}

# The age is a time, because a shallow clone cannot count all commits. But a rebase makes many commits in one second,
# and a wrong clock makes a commit that is older than its parent. So this prints the latest time in the history, and
# the number of commits since the first one with that time.
age_of_commit() {
    git log --no-show-signature --topo-order --format=%ct |
        awk '$1 >= latest { latest = $1; commits = NR } END { print latest, commits }' |
        { read -r latest commits && printf '%s.%s.g%.8s' "$(stamp -d "@$latest")" "$commits" "$(git rev-parse HEAD)"; }
}

tag=$(printf '%s\n' "$version" | sed -nE 's/-dirty$//; s/-[0-9]+-g[0-9a-f]+$//; /^v?[0-9]+\./p')
if [ "$tag" = "$version" ]; then
    of_tag "$tag"
    exit
fi

# Without the history, the tag of the last release may be missing, but the changelog names it.
if [ -z "$tag" ] && ! has_all_history; then
    tag=$(awk '/^## v[0-9]/ { print $2; exit }' CHANGELOG.md)
fi
base=0.0.0~ # sorts before every release, and after the 0~HASH of earlier packages
[ -z "$tag" ] || base=$(of_tag "$tag")+

if [ -e .git ]; then
    age=$(age_of_commit)
else
    age=$(stamp -r go.mod) # git archive dates files by the commit
fi
case $version in *-dirty) age=$age.dirty$(stamp) ;; esac
printf '%sgit%s\n' "$base" "$age"
