#!/bin/bash
# Unpacks the Python modules of a Debian suite's Patroni: getpatroni.sh SUITE DIR. Patroni is plain Python, so the tests
# run it with this machine's interpreter and libraries. The script needs debian-archive-keyring and the mirror that apt uses,
# but not root. A directory that is there already is left alone.
set -euo pipefail
suite=$1 dir=$(realpath -m "$2")
[ ! -e "$dir" ] || exit 0
work=$dir.new.$$
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/lists/partial"
cd "$work"

release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
# shellcheck disable=SC2016 # apt expands it
mirror=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' "Release: $release" 'Component: main' | sed -n 1p)
[ -n "$mirror" ] || { echo "getpatroni: apt has no mirror of Debian among its sources" >&2; exit 1; }
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" >sources.list
apt=(apt-get -qq -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State::Lists=$work/lists"
    -o Dir::State::Status=/dev/null -o "Dir::Cache=$work" -o Acquire::Check-Valid-Until=false -o Acquire::Languages=none
    -o Acquire::GzipIndexes=false -o APT::Sandbox::User=root)
"${apt[@]}" update
"${apt[@]}" download patroni
dpkg -x patroni_*.deb files

# Each node of a test runs a copy, whose files have other modification times.
modules=files/usr/lib/python3/dist-packages
/usr/bin/python3 -m compileall -q --invalidation-mode=unchecked-hash $modules
mv -T $modules "$dir"
