package life

import (
	"os/exec"
	"strings"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// The hosts of the kind "hooked" have only the two binaries, the secret, and the unit of the manual.

const hookPage = "docs/hook.md"

func (l *life) writeHookedUnit(hosts []*host) {
	unit := page.After(l, hookPage, "all hosts the same unit").Text
	unit = strings.Replace(unit, "10.0.0.1,10.0.0.2,10.0.0.3", addresses(l.members, "")+shortDeadAfter, 1)
	secret := l.workstation.Run("cat", "/root/etcd.secret")
	etcdctl, err := exec.LookPath("etcdctl")
	l.must(err)

	for _, h := range hosts {
		h.Copy(l.Elastic, "/usr/bin/elastic-etcd")
		h.Copy(etcdctl, "/usr/bin/etcdctl")
		l.copyEtcd(h, "/usr/bin/etcd")
		h.Write("/etc/etcd.secret", secret, 0o600)
		h.Write("/etc/systemd/system/etcd.service", unit, 0o644)
		h.Link("../etcd.service", "/etc/systemd/system/multi-user.target.wants/etcd.service")
	}
}

func (l *life) copyEtcd(h *host, to string) {
	etcd, err := etcds.Binary(l.want.minor)
	l.must(err)
	h.Copy(etcd, to)
}

// addTimers completes the hosts that are new. On the others, the command changes nothing.
func (l *life) addTimers() {
	for _, h := range l.members {
		l.awaitEtcd(h)
		l.follow(h, hookPage, "## Add backups and maintenance")
	}
}

func (l *life) replaceEtcdBinary() {
	for _, h := range l.members {
		l.copyEtcd(h, "/root/etcd")
		l.types(h, "install etcd /usr/bin/etcd && elastic-etcd restart --yes")
		l.awaitHealthy()
	}
}
