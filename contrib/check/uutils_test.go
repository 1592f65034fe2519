package check

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestUutils runs the scripts that we ship with the coreutils of Ubuntu 26.04.
func TestUutils(t *testing.T) {
	need(t, "coreutils", "rust-coreutils")
	dir := t.TempDir()
	shell(t, `for name in cat chmod cp cut head install ln mkdir mktemp mv readlink rm rmdir sha256sum tr uname; do
		ln -s "$(command -v coreutils)" "$0/$name"
	done`, dir)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))

	t.Run("removal", TestRunningEtcdKeepsItsPackage)
	t.Run("download", TestFetch)
	t.Run("secret", TestSecretStore)
}

// The zombie has no program, like a kernel thread, and comes before etcd in /proc.
func TestRunningEtcdKeepsItsPackage(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("SKIPPED: namespaces need root")
	}

	const host = `perl -e 'fork or exit; sleep' &
		until grep -qs zombie /proc/[2-9]/status /proc/[1-9]?/status; do sleep 0.1; done
		mount -t tmpfs none /run; mkdir -p /run/systemd/system
		mount -t tmpfs none /usr/libexec; mkdir -p "$1"; cp /bin/sleep "$1/etcd"
		sh -c "$0" prerm remove 2>/dev/null

		echo 9000 >/proc/sys/kernel/ns_last_pid
		"$1/etcd" 1000 &
		until [ "$(readlink /proc/$!/exe)" = "$1/etcd" ]; do sleep 0.1; done
		! sh -c "$0" prerm remove`
	script := strings.ReplaceAll(read(t, "../packaging/etcd/preremove.sh"), "@MINOR@", etcdMinor)
	cmd := exec.Command("unshare", "--pid", "--fork", "--mount-proc", "sh", "-ec", host, script, etcdLibexec)

	if _, stderr, code := run(t, cmd); code != 0 {
		t.Errorf("the removal must be refused only while etcd runs: exit status %d\n%s", code, stderr)
	}
}
