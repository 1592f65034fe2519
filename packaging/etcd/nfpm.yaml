# The deb and the rpm of one minor version of etcd. etcd.sh fills in the placeholders.
name: elastic-etcd-etcd-@MINOR@
arch: "@ARCH@"
version: "@VERSION@"
version_schema: none
section: database
maintainer: elastic-etcd <https://github.com/sttts/elastic-etcd>
description: |
  etcd @MINOR@ with etcdctl and etcdutl, for elastic-etcd
  The programs are in /usr/lib/elastic-etcd/etcd/@MINOR@, beside those of other minor
  versions and of the distribution. The package starts nothing: a host runs it after
  "elastic-etcd setup" or "elastic-etcd upgrade".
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
  - src: etcd/*
    dst: /usr/lib/elastic-etcd/etcd/@MINOR@/
scripts:
  preremove: preremove.sh
rpm:
  group: System Environment/Daemons
  summary: etcd @MINOR@ with etcdctl and etcdutl, for elastic-etcd
  # Not the name of the build machine.
  buildhost: localhost
