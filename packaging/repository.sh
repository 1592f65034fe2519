#!/bin/sh
# repository.sh URL [DIRECTORY [PACKAGES]]: adds the packages of a release, in PACKAGES
# (default: dist), to a repository for apt and dnf in DIRECTORY (default:
# dist/repository), and signs it with the key $GPG_KEY of gpg. A web server serves it at
# URL, also meanwhile: a new directory takes the place of the old one if all went well.
# Needs apt-ftparchive (apt-utils), createrepo_c, rpmsign (rpm) and gpg.
set -eu
umask 022
URL=${1:-} out=${2:-dist/repository} packages=${3:-dist}
: "${URL:?is missing: the address of the repository, such as https://packages.example.org}"
: "${GPG_KEY:?is missing: the key of gpg that signs the repository, such as packages@example.org}"
URL=${URL%/}

sign() { # OPTION... FILE
    gpg --batch --yes --local-user "$GPG_KEY" --armor "$@"
}

index_apt() {
    for arch in amd64 arm64; do
        index=dists/stable/main/binary-$arch
        mkdir -p "$index"
        apt-ftparchive --arch "$arch" packages pool >"$index/Packages"
        gzip -nkf "$index/Packages"
    done
    cd dists/stable
    rm -f Release Release.gpg InRelease # they would be in the index
    is=APT::FTPArchive::Release
    apt-ftparchive -o $is::Origin=elastic-etcd -o $is::Label=elastic-etcd -o $is::Suite=stable -o $is::Codename=stable \
        -o $is::Architectures='amd64 arm64' -o $is::Components=main release . >"$work/Release"
    mv "$work/Release" .
    chmod 0644 Release
    sign --output Release.gpg --detach-sign Release
    sign --output InRelease --clearsign Release
}

add_rpm() { # FILE: does not replace the same package, whose checksum hosts may know
    old=$out.new/rpm/${1##*/}
    [ -e "$old" ] && [ "$(content "$old")" = "$(content "$1")" ] || cp "$1" "$old"
}

content() { # of a package, without its signature
    rpm --query --package --nosignature --queryformat '%{SHA256HEADER}' "$1"
}

index_rpm() {
    rpmsign --define "__gpg $(command -v gpg)" --define "_gpg_name $GPG_KEY" --addsign ./*.rpm >"$work/rpmsign" 2>&1 || { cat "$work/rpmsign" >&2; exit 1; }
    createrepo_c --quiet .
    sign --output repodata/repomd.xml.asc --detach-sign repodata/repomd.xml
}

for_hosts() { # the address and the key
    gpg --batch --armor --export "$GPG_KEY" >elastic-etcd.asc
    cat >elastic-etcd.sources <<END
Types: deb
URIs: $URL/apt
Suites: stable
Components: main
Signed-By:
$(sed 's/^$/./; s/^/ /' elastic-etcd.asc)
END
    cat >elastic-etcd.repo <<END
[elastic-etcd]
name=elastic-etcd
baseurl=$URL/rpm
gpgkey=$URL/elastic-etcd.asc
repo_gpgcheck=1
gpgcheck=1
END
}

# A run that was killed may have left the repository under its old name, or both.
out=${out%/}
if [ -d "$out.old" ] && [ ! -d "$out" ]; then mv -T "$out.old" "$out"; fi
rm -rf "$out.old"
mkdir -p "$out"
out=$(cd "$out" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work" "$out.new"' EXIT
rm -rf "$out.new"
cp -a "$out" "$out.new"
mkdir -p "$out.new/apt/pool" "$out.new/rpm"
cp "$packages"/elastic-etcd*.deb "$out.new/apt/pool"
for file in "$packages"/elastic-etcd-*.rpm; do add_rpm "$file"; done
(cd "$out.new/apt" && index_apt)
(cd "$out.new/rpm" && index_rpm)
(cd "$out.new" && for_hosts)
mv -T "$out" "$out.old"
mv -T "$out.new" "$out"
rm -rf "$out.old"
