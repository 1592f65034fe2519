# The deb and the rpm, built by nfpm. common.sh sets the variables and the time of
# every file, and selects the version of nfpm.
name: elastic-etcd
arch: ${ARCH}
version: ${VERSION}
version_schema: none
section: admin
priority: optional
maintainer: ${MAINTAINER}
description: |
  set up, operate and recover etcd clusters
  When a host boots, it decides whether etcd bootstraps, joins or resumes its
  cluster, and configures etcd with a systemd drop-in. It does nothing before
  /etc/elastic-etcd/elastic-etcd.conf exists.
homepage: ${HOMEPAGE}
license: Apache-2.0
recommends:
  - systemd
scripts:
  postinstall: scripts/postinstall.sh
  preremove: scripts/preremove.sh
  postremove: scripts/postremove.sh
overrides:
  rpm:
    depends:
      - /bin/sh # for the scripts
rpm:
  group: System Environment/Daemons
  summary: Set up, operate and recover etcd clusters
  # Not the name of the build machine.
  buildhost: localhost
# Single files, not a tree: an rpm would own /usr/bin otherwise.
contents:
  - src: ${STAGE}/usr/bin/elastic-etcd
    dst: /usr/bin/elastic-etcd
    expand: true
  - src: ${STAGE}/usr/lib/systemd/system-generators/elastic-etcd-generator
    dst: /usr/lib/systemd/system-generators/elastic-etcd-generator
    expand: true
  - src: ${STAGE}/usr/lib/systemd/system/
    dst: /usr/lib/systemd/system
    expand: true
  - dst: /usr/lib/systemd/system/libpod-.scope.d
    type: dir
    file_info:
      mode: 0755
  - src: ${STAGE}/usr/share/elastic-etcd/
    dst: /usr/share/elastic-etcd
    type: tree
    expand: true
  - src: ${STAGE}/usr/share/doc/elastic-etcd/
    dst: /usr/share/doc/elastic-etcd
    type: tree
    expand: true
    packager: deb
  - src: ${STAGE}/usr/share/bash-completion/completions/elastic-etcd
    dst: /usr/share/bash-completion/completions/elastic-etcd
    expand: true
  - src: ${STAGE}/usr/share/fish/vendor_completions.d/elastic-etcd.fish
    dst: /usr/share/fish/vendor_completions.d/elastic-etcd.fish
    expand: true
  - src: ${STAGE}/usr/share/zsh/vendor-completions/_elastic-etcd
    dst: /usr/share/zsh/vendor-completions/_elastic-etcd
    expand: true
    packager: deb
  - src: ${STAGE}/usr/share/zsh/vendor-completions/_elastic-etcd
    dst: /usr/share/zsh/site-functions/_elastic-etcd
    expand: true
    packager: rpm
  - src: ${STAGE}/usr/share/man/
    dst: /usr/share/man
    expand: true
    packager: deb
  # An rpm removes only the directories that it owns, and needrestart may not be installed.
  - dst: /etc/needrestart
    type: dir
  - dst: /etc/needrestart/conf.d
    type: dir
  - src: ${STAGE}/etc/needrestart/conf.d/elastic-etcd.conf
    dst: /etc/needrestart/conf.d/elastic-etcd.conf
    type: config|noreplace
    expand: true
  # An empty directory for the configuration of the host.
  - dst: /etc/elastic-etcd
    type: dir
    file_info:
      mode: 0755
  # common.sh appends the documentation of the rpm, because nfpm marks only single files as such.
