#!/bin/bash
# Usage: ceph.sh COMMAND...
#
# Starts Ceph with one disk in memory, and runs the command with its keys and with -bucket=URL. Ceph gets namespaces of its
# own, so it reaches no network, and exits with the command.
set -eu
if [ $$ != 1 ]; then
    hash radosgw ceph-mon ceph-osd curl || { echo "run: apt-get install --no-install-recommends radosgw ceph-mon ceph-osd curl"; exit 1; }
    dir=$(mktemp -d)
    trap 'rm -rf "$dir"' EXIT
    env -i PATH="$PATH" CEPH_CONF="$dir/conf" unshare --net --pid --kill-child --mount-proc "$0" "$@"
    exit
fi

dir=${CEPH_CONF%/*} id=$(cat /proc/sys/kernel/random/uuid) endpoint=http://127.0.0.1:9000
export AWS_ACCESS_KEY_ID=test-id AWS_SECRET_ACCESS_KEY=test-secret-key AWS_EC2_METADATA_DISABLED=true
ip link set lo up
mkdir "$dir/mon" "$dir/osd"
printf '%s\n' '[global]' "fsid=$id" mon_host=v2:127.0.0.1:3300 public_addr=127.0.0.1 \
    auth_{cluster,service,client}_required=none ms_mon_client_mode=crc mon_data_avail_crit=0 \
    {run_dir,crash_dir,rgw_data}="$dir" {log_file,mon_cluster_log_file}="$dir/log" "mon_data=$dir/mon" "osd_data=$dir/osd" \
    osd_objectstore=memstore osd_crush_chooseleaf_type=0 osd_pool_default_{size,min_size,pg_num,pgp_num}=1 \
    "rgw_frontends=beast endpoint=${endpoint#*//}" rgw_thread_pool_size=16 >"$CEPH_CONF"

step() { timeout 180 "$@" >>"$dir/log" 2>&1 || { tail "$dir/log"; echo "failed: $*"; exit 1; }; }
serve() { "$@" -f >>"$dir/log" 2>&1 & }

radosgw --version
step monmaptool --create --fsid "$id" --addv a '[v2:127.0.0.1:3300]' "$dir/map"
step ceph-mon -i a --mkfs --monmap "$dir/map"
serve ceph-mon -i a
step ceph osd create
step ceph osd crush add osd.0 1 root=default
step ceph-osd -i 0 --mkfs
serve ceph-osd -i 0 --osd-crush-update-on-start=false --osd-class-update-on-start=false
step radosgw-admin user create --uid test --display-name test --access-key $AWS_ACCESS_KEY_ID --secret $AWS_SECRET_ACCESS_KEY
serve radosgw
put() {
    step curl -fsS --retry 90 --retry-delay 1 --retry-connrefused --aws-sigv4 aws:amz:us-east-1:s3 -u $AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY \
        -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -X PUT "$@"
}
put $endpoint/backups
"$@" "-bucket=s3://backups/etcd?endpoint=$endpoint"

# With versioning, the bucket can hold snapshots, but no token.
put "$endpoint/backups?versioning=" -H 'Content-Type: application/xml' -d '<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>'
"$@" "-bucket=s3://backups/etcd?endpoint=$endpoint" '-test.skip=/(token|listing)'
