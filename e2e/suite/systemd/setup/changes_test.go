package setup

import (
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// changeHost does to the only member of a cluster what operators do. Each change must work, or fail and say why. The
// member's data ends up behind a symbolic link. admin sets the variables of etcdctl.
func changeHost(f *systemd.Fleet, m *machine.Machine, admin string) {
	const restartAdvice = "elastic-etcd restart --if-changed"
	if out := f.Shell(m, "elastic-etcd setup --timeout 100s", "0", "Wrote"); strings.Contains(out, restartAdvice) {
		f.Errorf("setup advises a restart that changes nothing:\n%s", out)
	}

	f.Shell(m, "elastic-etcd setup --dry-run --client-port 2381", "0", restartAdvice)
	f.ShellWithoutChange(m, "elastic-etcd setup --new --client-port 2381 --hosts "+m.Addr+":2382", "78", "cannot run a second member")

	// A copy of the running member lacks a write, whether a setting or a mount leads to it.
	f.Shell(m, admin+"mkdir /data && cp -a /var/lib/etcd /data/etcd && etcdctl put river Neckar", "0")
	m.Shell("echo ETCD_DATA_DIR=/data/etcd/default >>" + systemd.ConfigFile)
	f.Shell(m, "elastic-etcd restart --yes", "78", "is an older copy", "/var/lib/etcd/default")
	m.Shell("systemctl stop etcd")
	f.Shell(m, "elastic-etcd plan", "78", `"/data/etcd/default" is an older copy`)
	m.Shell("sed -i /^ETCD_DATA_DIR=/d " + systemd.ConfigFile + " && mount --bind /data/etcd /var/lib/etcd")
	f.Shell(m, "systemctl start etcd", "1")
	f.Shell(m, "elastic-etcd check-config", "78", "underneath the mount at /var/lib/etcd")
	systemd.RetryScript(m, "umount /var/lib/etcd") // one of the services may be reading the data
	m.Shell("rm -r /data/etcd && mv /var/lib/etcd /data/etcd && ln -s /data/etcd /var/lib/etcd")

	// systemd skips a start for which it cannot run elastic-etcd.
	const dropIn = "/etc/systemd/system/etcd.service.d/directory.conf"
	systemd.PutFile(m, dropIn, "[Service]\nWorkingDirectory=/missing\n")
	m.Shell("systemctl daemon-reload; systemctl start etcd || true")
	f.Shell(m, "elastic-etcd check-config", "78", "has skipped its last start", "WorkingDirectory=")
	f.Shell(m, "elastic-etcd maintain --timeout 2s", "78", "has skipped its last start")
	f.Shell(m, "elastic-etcd status --timeout 2s", "75", "has skipped its last start")
	m.Shell("rm " + dropIn + " && systemctl daemon-reload && systemctl start etcd")
	f.Shell(m, admin+"etcdctl get river", "0", "Neckar")
}
