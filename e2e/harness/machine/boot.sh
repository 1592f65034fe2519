#!/bin/bash
# Becomes systemd, as PID 1 of the namespaces it was started in, on a
# copy-on-write view of LOWER. Called by machine.go:
#   boot.sh LOWER DISK BIND...
# DISK keeps what is written to the root, so that the next boot is the same
# machine; each BIND is a directory that the machine sees read-only.
set -eu
lower=$1 disk=$2
shift 2
exec 3>"$disk/booted"

mount --make-rprivate /
mkdir -p "$disk/upper" "$disk/work" "$disk/root"
root=$disk/root
mount -t overlay -o "lowerdir=$lower,upperdir=$disk/upper,workdir=$disk/work" overlay "$root"
cd "$root"
mkdir -p proc sys dev run tmp

mount -t proc proc proc
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=0755 tmpfs dev
cp -a /dev/null /dev/zero /dev/full /dev/random /dev/urandom /dev/tty dev/
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
mount -t tmpfs -o mode=1777 tmpfs dev/shm
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd
mount -t tmpfs -o mode=0755 tmpfs run
mount -t tmpfs -o mode=1777 tmpfs tmp

# A machine that was just installed: nothing of the host is enabled on it.
if [ ! -e "$disk/installed" ]; then
    (cd "$lower" && find etc/systemd/system etc/rc?.d etc/init.d ! -type d 2>/dev/null || true) | while read -r file; do
        [ -e "$disk/upper/$file" ] || [ -L "$disk/upper/$file" ] || printf '%s\0' "$file"
    done | xargs -0r rm -f
    mkdir -p etc/systemd/journald.conf.d
    printf '[Journal]\nStorage=volatile\nRateLimitIntervalSec=0\nAudit=no\n' >etc/systemd/journald.conf.d/test.conf
    tr -d - </proc/sys/kernel/random/uuid >etc/machine-id
    basename "$disk" >etc/hostname
    : >etc/fstab
    # Some hosts, such as GitHub's runners, let users write here. Root would then refuse the programs that tests install.
    find opt usr/share usr/local usr/local/bin usr/local/sbin -maxdepth 0 -type d \( -perm /022 -o ! -uid 0 \) \
        -exec chown 0:0 {} + -exec chmod 0755 {} + 2>/dev/null || true
fi

# The disks of disks.go. Their journals are committed only by a sync, so that a power cut does not depend on the clock.
for dir in etc var; do
    [ -e "$disk/$dir.ext4" ] || continue
    mkdir -p "$disk/$dir"
    mount -o loop,commit=3600,noinit_itable "$disk/$dir.ext4" "$disk/$dir"
    if [ ! -e "$disk/installed" ]; then
        # Other tests create and remove files in the host's /var/tmp meanwhile, which would make the copy fail.
        find "$dir" -mindepth 1 -maxdepth 1 ! -path var/tmp -exec cp -a -t "$disk/$dir" {} +
        [ "$dir" != var ] || mkdir -m 1777 "$disk/var/tmp"
        sync --file-system "$disk/$dir"
    fi
    mount --move "$disk/$dir" "$dir"
done
: >"$disk/installed"
hostname "$(cat etc/hostname)"
mkdir -p run/systemd/system.conf.d
# Services get the settings of Go's runtime from suite/run.sh too.
printf '[Manager]\nDefaultEnvironment=%s\n' "${GOGC:+GOGC=$GOGC} ${GOMAXPROCS:+GOMAXPROCS=$GOMAXPROCS}" >run/systemd/system.conf.d/go.conf
cp -a "${disk%/*}/masks/." run/systemd/

if [ -e etc/read-only-usr ]; then
    mount --bind usr usr
    mount --bind usr/local usr/local
    mount -o remount,bind,ro usr
fi

for dir in "$@"; do
    mkdir -p "./$dir"
    mount --bind "$dir" "./$dir"
    mount -o remount,bind,ro "./$dir"
done

init=/usr/lib/systemd/systemd
[ -x ".$init" ] || init=/lib/systemd/systemd
mkdir -p run/old
pivot_root . run/old
cd /
umount -l /run/old
hash -r # mount is elsewhere on a root without merged /usr
mount --make-rshared / # as nspawn does: what systemd mounts for one service is seen by it
echo ok >&3
exec 3>&-

# No unit starts before the machine has its interfaces. The route of eth1 comes last (net.go).
until grep -q '^eth1' /proc/net/route; do sleep 0.02; done
# An etcd with a raised priority would take the processors from other tests, so a test must ask for that.
dropped=-sys_time,-sys_module,-sys_rawio,-syslog
[ -e /etc/keep-sys-nice ] || dropped+=,-sys_nice
exec env -i container=elastic-etcd-test PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    setpriv --bounding-set="$dropped" \
    "$init" --show-status=no --unit=multi-user.target </dev/null
