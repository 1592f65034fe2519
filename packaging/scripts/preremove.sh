#!/bin/sh
# Runs before a removal: deb passes "remove", rpm 0. It does nothing on an upgrade, and
# does not stop etcd. If it fails, the package stays.
set -e
case $1 in
remove | 0)
    if [ -d /run/systemd/system ]; then
        callers=$(grep -lsE '^Exec[A-Za-z]+=(.*[/ ]|[-+!:@]*)elastic-etcd "?(apply|refuse)' \
            /run/systemd/generator/*.service.d/*.conf /etc/systemd/system/*.service.d/*.conf \
            /etc/systemd/system/*.service /etc/systemd/system/*.service.requires/*.service) || :
        # A hook can also be in a script, or in another package's unit. Its record outlives its line, so ask the program.
        for record in /var/lib/elastic-etcd/*.hook; do
            [ -e "$record" ] && [ -z "$callers" ] || continue
            unit=$(basename "$record" .hook)
            elastic-etcd check-config --unit="$unit" >/dev/null 2>&1 && status=0 || status=$?
            case $status in 0 | 78) callers=$unit ;; esac
        done
        if [ -n "$callers" ]; then
            cat >&2 <<EOF
elastic-etcd is not removed: etcd needs it to stay in its cluster. These units or files call it:
$callers
what to do: to keep etcd running without elastic-etcd, run:
  elastic-etcd detach --yes
To take this host out of its cluster, run the following. On the last host, it prints how to shut the cluster down.
  elastic-etcd leave
For the remaining steps, and for a hook, read "Remove the package" in /usr/share/doc/elastic-etcd/docs/reference/removal.md
EOF
            exit 1
        fi
        systemctl stop elastic-etcd-discovery.service elastic-etcd-fleetlock.service elastic-etcd-endpoints.timer elastic-etcd-frequent.timer elastic-etcd-maintain.timer elastic-etcd-metrics.timer elastic-etcd-snapshot.timer || : # they may be masked
        systemctl stop elastic-etcd-metrics.service elastic-etcd-snapshot.service || : # they would write metrics again
    fi
    # node_exporter serves a file for as long as it exists, so its age would raise an alert forever.
    for dir in /var/lib/elastic-etcd/metrics /var/lib/prometheus/node-exporter; do
        rm -f "$dir/elastic-etcd-decision.prom" "$dir/elastic-etcd-status.prom" "$dir/elastic-etcd-upload.prom" || :
    done
    rm -f /var/lib/elastic-etcd/metrics || :
    # This changes only files, so it works in an image, too.
    if command -v systemctl >/dev/null; then
        systemctl --no-reload disable elastic-etcd-discovery.service elastic-etcd.service elastic-etcd-hold.service elastic-etcd-leave.service elastic-etcd-fleetlock.service elastic-etcd-endpoints.timer elastic-etcd-maintain.timer elastic-etcd-metrics.timer elastic-etcd-snapshot.timer || :
    fi
    ;;
esac
