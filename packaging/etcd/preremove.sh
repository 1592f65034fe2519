#!/bin/sh
# Runs before a removal: deb passes "remove", rpm 0. The package stays while its etcd runs, which
# could not start again without it. In a chroot or an image, systemd does not run.
set -e
etcd=/usr/lib/elastic-etcd/etcd/@MINOR@/etcd
target=/usr/libexec/elastic-etcd/etcd-@MINOR@/etcd

# The readlink of uutils stops at the first process without a program, such as a kernel thread.
running_programs() {
    for link in /proc/[0-9]*/exe; do readlink "$link" 2>/dev/null || :; done
}

case $1 in
remove | 0)
    # An update of the package has deleted the file of an etcd that started before it. That file may
    # have been where the link is.
    if [ -d /run/systemd/system ] && running_programs |
        grep -qxF -e $etcd -e "$etcd (deleted)" -e $target -e "$target (deleted)"; then
        cat >&2 <<EOF
elastic-etcd-etcd-@MINOR@ is not removed: $etcd runs, and could not start again.
what to do: upgrade the cluster to another minor version first, or stop etcd for good
EOF
        exit 1
    fi
    ;;
esac
