#!/bin/sh
# etcd-build.sh MINOR ARCH DIRECTORY: builds etcd, etcdctl and etcdutl for linux in DIRECTORY, an
# absolute path, from the sources that e2e/etcds/MINOR pins.
#
# The servers of the tests have the same flags, and a shifted clock. A test names that in $ETCD_OVERLAY, so
# that Go finds nearly all packages in its cache. A release has no overlay.
set -eu
cd "$(dirname "$0")/../e2e/etcds/$1"
for program in etcd=. etcdctl=go.etcd.io/etcd/etcdctl/v3 etcdutl=go.etcd.io/etcd/etcdutl/v3; do
    CGO_ENABLED=0 GOOS=linux GOARCH=$2 GOAMD64=v1 GOARM64=v8.0 GOWORK=off GOFLAGS=-mod=readonly go build \
        -trimpath -buildvcs=false -overlay "${ETCD_OVERLAY:-}" -ldflags "-s -w -buildid=" -o "$3/${program%%=*}" "${program#*=}"
done
