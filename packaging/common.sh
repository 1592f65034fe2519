# What release.sh, packages.sh and examples.sh share. They source it in the root of the repository, with $out set to
# the absolute path of the directory for the results.
umask 022
. packaging/commit.sh
. packaging/address.sh
. packaging/metadata.sh
package_version=$(packaging/package-version.sh "$version")

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -r packaging/scripts "$work/scripts"

# A host that is reinstalled downloads the files of the version in its user data again, and verifies their checksums. So
# these files are never deleted or changed. Only a version that was built for a URL has configurations for Ignition.
is_served() { # file
    case $1 in
    *.ign) return 0 ;;
    *-linux-amd64 | *-linux-arm64) [ -e "${1%-linux-*}-group.ign" ] ;;
    *) return 1 ;;
    esac
}

# Files of an earlier build would be installed or published together with the new ones.
remove_earlier_build() {
    for file in "$out"/elastic-etcd* "$out"/etcd-v*.raw "$out"/SHA256SUMS*; do
        is_served "$file" || rm -rf "$file"
    done
}

build() { # arch file package
    cli=github.com/sttts/elastic-etcd/internal/cli
    CGO_ENABLED=0 GOOS=linux GOARCH=$1 GOAMD64=v1 GOARM64=v8.0 GOFLAGS=-mod=readonly go build \
        -trimpath -tags grpcnotrace -buildvcs=false \
        -ldflags "-s -w -funcalign=16 -buildid= -E elastic_etcd_entry -X $cli.stamped=$version -X $cli.projectURL=$project_url" -o "$2" "$3"
}

# Builds the binaries and the configurations for Ignition in $work/downloads. It fails if they would replace served files.
build_downloads() {
    mkdir "$work/downloads"
    for arch in amd64 arm64; do
        echo "compiling elastic-etcd for $arch" >&2
        build $arch "$work/downloads/elastic-etcd-$version-linux-$arch" .
    done
    if [ -n "$(release_url "$version")" ]; then
        packaging/ignition.sh "$version" "$work/downloads"
    else
        echo "leaving out the configurations for Ignition, because RELEASE_URL does not say where you will serve this release" >&2
    fi

    for file in "$work/downloads"/*; do
        earlier=$out/${file##*/}
        if [ -e "$earlier" ] && is_served "$earlier" && ! cmp -s "$file" "$earlier"; then
            echo "$earlier comes from other sources, another Go or another URL, and hosts may need it for a reinstallation" >&2
            echo "what to do: give this build another VERSION, or if no host uses $version, run: rm '$out'/elastic-etcd-$version-*.ign" >&2
            exit 1
        fi
    done
}

# The directory may be served meanwhile, so a file gets its name only when it is complete.
install_downloads() {
    for file in "$work/downloads"/*; do
        cp "$file" "$out/.incomplete"
        chmod --reference="$file" "$out/.incomplete"
        mv "$out/.incomplete" "$out/${file##*/}"
    done
}

# Outside of a module, nfpm gets its own dependencies.
build_nfpm() {
    (cd "$work" && GOBIN=$work go install "${NFPM:-github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.49.1}")
}

rpm_docs() { # stage: prints the entries of nfpm.yaml for the documentation of the rpm
    (cd "$1" && find usr/share/doc/elastic-etcd -type d && find usr/share/doc/elastic-etcd usr/share/man -type f) | while read -r file; do
        type=doc
        [ ! -d "$1/$file" ] || type=dir
        case ${file##*/} in *LICENSE*) type=license ;; esac
        printf '  - {src: "${STAGE}/%s", dst: "/%s", type: %s, expand: true, packager: rpm}\n' "$file" "$file" $type
    done
}

# Makes the deb and the rpm of elastic-etcd. install.sh explains the last three arguments, and $run.
package() { # arch binary generator examples
    stage=$work/stage-$1
    DESTDIR=$stage RUN=$run SOURCE_DATE_EPOCH=$epoch packaging/install.sh "$2" "$3" "$4"
    news='See /usr/share/doc/elastic-etcd/CHANGELOG.md.'
    rpm_changelog "$package_version-1" "$news" >"$work/changelog-$1.yaml"
    { cat packaging/nfpm.yaml && rpm_docs "$stage" && echo "changelog: changelog-$1.yaml"; } >"$work/rpm-$1.yaml"

    docs=/usr/share/doc/elastic-etcd
    copyright elastic-etcd $docs >"$stage$docs/copyright"
    deb_changelog elastic-etcd "$package_version" "$news" >"$stage$docs/changelog.gz"
    cp packaging/nfpm.yaml "$work/deb-$1.yaml"
    find "$stage" -exec touch -h -d "@$epoch" {} + # nfpm keeps the times of the files in a tree

    for format in deb rpm; do
        (cd "$work" && VERSION=$package_version HOMEPAGE=${project_url:-file:///usr/share/doc/elastic-etcd/README.md} \
            ARCH=$1 STAGE=$stage SOURCE_DATE_EPOCH=$epoch \
            ./nfpm package --config "$format-$1.yaml" --packager $format --target "$out" >"nfpm-$1.log" 2>&1) ||
            { cat "$work/nfpm-$1.log" >&2; exit 1; }
    done
}

# GitHub replaces a tilde in the name of a file by a dot.
rename_packages() {
    for file in "$out"/*~*.deb "$out"/*~*.rpm; do
        [ ! -e "$file" ] || mv "$file" "$out/$(basename "$file" | tr '~' .)"
    done
}
