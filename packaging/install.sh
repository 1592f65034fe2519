#!/bin/sh
# install.sh BINARY GENERATOR [EXAMPLES]: installs the files for a host below $DESTDIR.
# BINARY and GENERATOR are for the architecture of the host. $RUN is a binary that runs
# here, to make the completions. EXAMPLES is contrib/, or a copy with the placeholders
# filled in.
set -eu
cd "$(dirname "$0")/.."
. packaging/address.sh
binary=$1 generator=$2 examples=${3:-contrib} run=${RUN:-$1}
to=${DESTDIR:-}
share=$to/usr/share

install -D -m 0755 "$binary" "$to/usr/bin/elastic-etcd"
install -D -m 0755 "$generator" "$to/usr/lib/systemd/system-generators/elastic-etcd-generator"
for unit in contrib/systemd/usr/lib/systemd/system/elastic-etcd*; do
    install -D -m 0644 -t "$to/usr/lib/systemd/system" "$unit"
    add_project_url -i "$to/usr/lib/systemd/system/${unit##*/}"
done
install -D -m 0644 -t "$to/usr/lib/systemd/system/libpod-.scope.d" contrib/systemd/usr/lib/systemd/system/libpod-.scope.d/*
install -D -m 0644 -t "$to/etc/needrestart/conf.d" contrib/needrestart/elastic-etcd.conf

install -D -m 0644 -t "$share/elastic-etcd" contrib/systemd/usr/share/elastic-etcd/*
for file in README.md \
    systemd/etc/systemd/system/etcd.service.d/10-elastic-etcd.conf systemd/etc/systemd/system/elastic-etcd-disk-etcd.service \
    cloud-config/coreos-etcd2.yaml cloud-config/cloud-init.yaml cloud-config/service-and-rclone.yaml cloud-config/tls-and-auth.yaml \
    cloud-config/cloud-init-fixed.yaml cloud-config/flatcar-fixed.yaml ignition/flatcar-fixed.bu ignition/fcos-fixed.bu \
    ignition/flatcar.bu ignition/fcos.bu ignition/tls-and-auth.bu \
    ignition/flatcar-merge.bu ignition/fcos-merge.bu ignition/group.bu \
    quadlet/etcd.container quadlet/elastic-etcd-discovery.container \
    prometheus/elastic-etcd.rules.yaml prometheus/elastic-etcd.dashboard.json; do
    install -D -m 0644 "$examples/$file" "$share/elastic-etcd/contrib/$file"
done
packaging/manual.sh "$share/doc/elastic-etcd"
(umask 022 && packaging/licenses.sh >"$share/doc/elastic-etcd/THIRD-PARTY-LICENSES")

install -d "$share/bash-completion/completions" "$share/zsh/vendor-completions" "$share/fish/vendor_completions.d"
"$run" completion bash >"$share/bash-completion/completions/elastic-etcd"
"$run" completion zsh >"$share/zsh/vendor-completions/_elastic-etcd"
"$run" completion fish >"$share/fish/vendor_completions.d/elastic-etcd.fish"

packaging/man.sh "$share/man"
