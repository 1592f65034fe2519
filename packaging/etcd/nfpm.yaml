# The deb and the rpm of one minor version of etcd. etcd.sh fills in the placeholders.
name: elastic-etcd-etcd-@MINOR@
arch: "@ARCH@"
version: "@VERSION@"
version_schema: none
# Raise the number whenever the package changes while etcd's version stays, or apt and dnf keep the installed one.
# Go's version follows for the same reason: its fixes of TLS and HTTP are compiled into etcd.
release: "3.go@GO@"
section: database
priority: optional
maintainer: ${MAINTAINER}
description: |
  etcd @MINOR@ with etcdctl and etcdutl, for elastic-etcd
  The programs are in /usr/lib/elastic-etcd/etcd/@MINOR@, beside those of other
  minor versions and of the distribution. The package starts nothing: a host
  runs it after "elastic-etcd setup" or "elastic-etcd upgrade".
homepage: https://etcd.io
license: Apache-2.0
contents:
  # An rpm removes only the directories that it owns.
  - dst: /usr/lib/elastic-etcd
    type: dir
  - dst: /usr/lib/elastic-etcd/etcd
    type: dir
  - dst: /usr/lib/elastic-etcd/etcd/@MINOR@
    type: dir
  - dst: /usr/libexec/elastic-etcd
    type: dir
  - dst: /usr/libexec/elastic-etcd/etcd-@MINOR@
    type: dir
  # SELinux labels a file below /usr/lib as a library. systemd runs such a program in its own domain,
  # in which etcd cannot work.
  - src: etcd/etcd*
    dst: /usr/libexec/elastic-etcd/etcd-@MINOR@/
  # Each program has a link of its own, because neither dpkg nor rpm replaces a directory by a link.
  # The targets are absolute, because the directory may be a user's link to another place.
  - src: /usr/libexec/elastic-etcd/etcd-@MINOR@/etcd
    dst: /usr/lib/elastic-etcd/etcd/@MINOR@/etcd
    type: symlink
  - src: /usr/libexec/elastic-etcd/etcd-@MINOR@/etcdctl
    dst: /usr/lib/elastic-etcd/etcd/@MINOR@/etcdctl
    type: symlink
  - src: /usr/libexec/elastic-etcd/etcd-@MINOR@/etcdutl
    dst: /usr/lib/elastic-etcd/etcd/@MINOR@/etcdutl
    type: symlink
  - src: etcd/LICENSE
    dst: /usr/lib/elastic-etcd/etcd/@MINOR@/LICENSE
    packager: deb
  - src: etcd/LICENSE
    dst: /usr/lib/elastic-etcd/etcd/@MINOR@/LICENSE
    type: license
  - src: etcd/THIRD-PARTY-LICENSES
    dst: /usr/lib/elastic-etcd/etcd/@MINOR@/THIRD-PARTY-LICENSES
    packager: deb
  - src: etcd/THIRD-PARTY-LICENSES
    dst: /usr/lib/elastic-etcd/etcd/@MINOR@/THIRD-PARTY-LICENSES
    type: license
  - src: etcd/doc/
    dst: /usr/share/doc/elastic-etcd-etcd-@MINOR@
    packager: deb
  - dst: /etc/needrestart
    type: dir
  - dst: /etc/needrestart/conf.d
    type: dir
  - src: needrestart.conf
    dst: /etc/needrestart/conf.d/elastic-etcd-etcd-@MINOR@.conf
    type: config|noreplace
scripts:
  preremove: preremove.sh
overrides:
  rpm:
    depends:
      - /bin/sh # for the scripts
rpm:
  group: System Environment/Daemons
  summary: The etcd @MINOR@ server with etcdctl and etcdutl, for elastic-etcd
  # Not the name of the build machine.
  buildhost: localhost
