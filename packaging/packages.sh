#!/bin/sh
# packages.sh [DIRECTORY]: builds only what a host needs in DIRECTORY (default: dist): the packages of elastic-etcd
# and of etcd, as deb and rpm. $MINORS names the minor versions of etcd, if not 3.7, and $ARCH the architecture,
# if not that of this machine. If $BINARY names a file, it gets the elastic-etcd that runs on this machine.
#
# The examples in the package keep their placeholders, because there is no release that they could download.
set -eu
. "$(dirname "$0")/go.sh"
shown=${1:-dist}
here=$(go env GOHOSTARCH)
case ${ARCH:-$here} in
amd64 | x86_64) arch=amd64 ;;
arm64 | aarch64) arch=arm64 ;;
*) echo "packages.sh: there are no packages for ${ARCH:-$here}: set ARCH=amd64 or ARCH=arm64" >&2 && exit 1 ;;
esac
[ "$(go env GOHOSTOS)" = linux ] || { echo "packages.sh: the packages can be built only on Linux" >&2 && exit 1; }
mkdir -p "$shown"
out=$(cd "$shown" && pwd)
cd "$(dirname "$0")/.."
. packaging/common.sh
minors=${MINORS-3.7}
MINORS=$minors packaging/etcd.sh --check

# Prints a dot every two seconds while the command runs. The command's output, which is mostly Go's list of
# downloads, is shown only if it fails.
step() { # title command...
    printf '%s ' "$1"
    shift
    while sleep 2 && [ -d "$work" ]; do printf .; done &
    dots=$!
    set +e # in a condition, the command would not stop at its first failure
    (set -e; "$@") >"$work/step.log" 2>&1
    status=$?
    set -e
    kill $dots
    [ $status = 0 ] || { echo ' failed' && cat "$work/step.log" >&2 && exit $status; }
    echo ' done'
}

compile() {
    build "$here" "$work/elastic-etcd-$here" .
    [ "$arch" = "$here" ] || build "$arch" "$work/elastic-etcd-$arch" .
    build "$arch" "$work/generator" ./generator/command
    [ -z "${BINARY:-}" ] || install -D -m 0755 "$work/elastic-etcd-$here" "$BINARY"
}

pack() {
    build_nfpm
    run=$work/elastic-etcd-$here
    package "$arch" "$work/elastic-etcd-$arch" "$work/generator" contrib
}

remove_earlier_build
echo "The first build takes a few minutes."
step "[1/3] compiling elastic-etcd $version for $arch" compile
step "[2/3] packaging elastic-etcd" pack
step "[3/3] compiling and packaging etcd $minors" env MINORS="$minors" ETCD_PACK="$arch" packaging/etcd.sh "$out" "$work/nfpm"
rename_packages

echo
for file in "$out"/elastic-etcd*.deb "$out"/elastic-etcd*.rpm; do printf '  %s/%s\n' "$shown" "${file##*/}"; done
program=${BINARY:-elastic-etcd}
cat <<END

Copy the .deb or the .rpm files to each host, and install them there as root:

  apt install ./elastic-etcd*.deb     # Debian, Ubuntu
  dnf install ./elastic-etcd*.rpm     # RHEL, Fedora

Then make one secret, copy it to each host, and run setup there with your addresses (see docs/setup.md):

  ${program#"$PWD"/} secret new >etcd.secret
  elastic-etcd setup --secret-file etcd.secret --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --new

For a cluster that already runs, install only the package elastic-etcd, and run this in place of setup (see docs/adopt.md):

  elastic-etcd adopt --all --signing-secret-file etcd.secret
END
