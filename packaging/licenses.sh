#!/bin/sh
# licenses.sh [MINOR]: prints the licences and notices of all that elastic-etcd links, or that this minor version of
# etcd links. They must accompany a binary. It fails if a module has none.
set -eu
cd "$(dirname "$0")/.."
programs='-tags=grpcnotrace . ./generator/command'
if [ $# -gt 0 ]; then
    cd "e2e/etcds/$1"
    programs='. go.etcd.io/etcd/etcdctl/v3 go.etcd.io/etcd/etcdutl/v3'
fi
export LC_ALL=C CGO_ENABLED=0 GOOS=linux GOWORK=off GOFLAGS=-mod=readonly

format='{{with .Module}}{{if not .Main}}{{.Path}}@{{.Version}}|{{.Dir}}|{{$.Dir}}{{end}}{{end}}'
packages=$(for arch in amd64 arm64; do GOARCH=$arch go list -deps -f "$format" $programs || exit; done)

# A package that was copied into a module has a licence of its own, so this looks in each directory up to the root.
files_of() { # module root directory
    directory=$3 found=
    while [ ${#directory} -ge ${#2} ]; do
        for file in "$directory"/[Ll][Ii][Cc][Ee][Nn][CcSs][Ee]* "$directory"/COPYING* "$directory"/NOTICE*; do
            [ -f "$file" ] && [ "${file##*.}" != go ] || continue
            printf '%s|%s\n' "$1${file#"$2"}" "$file"
            found=yes
        done
        directory=${directory%/*}
    done
    [ -n "$found" ] || { echo "licenses.sh: $1 has no licence" >&2 && exit 1; }
}
files=$(printf '%s\n' "$packages" | while IFS='|' read -r module root dir; do files_of "$module" "$root" "$dir"; done)

section() { # title file
    printf '\n======== %s\n\n' "$1"
    tr -d '\r' <"$2"
}

echo 'The programs are linked statically with the following software.'
# Distributions move Go's own copy of this text out of GOROOT.
section 'The standard library of Go' "$(go list -m -f '{{.Dir}}' golang.org/x/sys)/LICENSE"
printf '%s\n' "$files" | sort -u | while IFS='|' read -r title file; do section "$title" "$file"; done
