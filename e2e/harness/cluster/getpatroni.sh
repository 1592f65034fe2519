#!/bin/bash
# Unpacks the Python modules of a Debian suite's Patroni: getpatroni.sh SUITE DIR. Patroni is plain Python, so the tests
# run it with this machine's interpreter and libraries. The script needs apt, debian-archive-keyring and Debian's mirror,
# but not root. A directory that is there already is left alone.
set -euo pipefail
suite=$1 dir=$(realpath -m "$2")
[ ! -e "$dir" ] || exit 0
work=$dir.new.$$
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/lists/partial"
cd "$work"

echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian $suite main" >sources.list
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
