package life

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// The hosts of the kind "hooked" have only the two binaries, the secret, and the unit of the manual.

const (
	hookPage   = "docs/hook.md"
	hookSecret = "/etc/etcd.secret"
	// shortLifetime leaves four minutes for each renewal, because a rolling operation keeps maintain busy for several of its ticks.
	shortLifetime = " --cert-lifetime=8m"
)

func (l *life) writeHookedUnit(hosts []*host) {
	unit := page.After(l, hookPage, "all hosts the same unit").Text
	l.WantContains(unit, strings.TrimSpace(page.After(l, "README.md", "one line is enough").Text))
	unit = strings.Replace(unit, "10.0.0.1,10.0.0.2,10.0.0.3", addresses(l.members, "")+shortDeadAfter+shortLifetime, 1)
	secret := l.workstation.Run("cat", "/root/etcd.secret")
	etcdctl, err := exec.LookPath("etcdctl")
	l.must(err)

	for _, h := range hosts {
		h.Copy(l.Elastic, "/usr/bin/elastic-etcd")
		h.Copy(etcdctl, "/usr/bin/etcdctl")
		l.copyEtcd(h, "/usr/bin/etcd")
		h.Write(hookSecret, secret, 0o600)
		h.Write("/etc/systemd/system/etcd.service", unit, 0o644)
		h.Link("../etcd.service", "/etc/systemd/system/multi-user.target.wants/etcd.service")
	}
}

func (l *life) copyEtcd(h *host, to string) {
	etcd, err := etcds.Binary(l.want.minor)
	l.must(err)
	h.Copy(etcd, to)
}

func (l *life) replaceEtcdBinary() {
	for _, h := range l.members {
		l.copyEtcd(h, "/root/etcd")
		l.types(h, "install etcd /usr/bin/etcd && elastic-etcd restart --yes")
		l.awaitHealthy()
	}
}

// growHooked extends the list of the members, and boots two more hosts with the same unit.
func (l *life) growHooked() {
	old := l.members
	added := []*host{{Machine: l.Machine()}, {Machine: l.Machine()}}
	l.booted = append(l.booted, added...)
	l.members = slices.Concat(old, added)

	edit := fmt.Sprintf("sed -i s/%s/%s/ /etc/systemd/system/etcd.service", addresses(old, ""), addresses(l.members, ""))
	l.typesOnAll(old, edit+" && sync --file-system /etc && systemctl daemon-reload")
	l.completesBlock(old[0], "docs/members.md", "## Grow a cluster")

	l.reinstall(added...)
	l.awaitHealthy()
	l.updateApplications()
}

// outliveCertificates waits until the certificates that the members have now have expired.
func (l *life) outliveCertificates() {
	var ends []time.Time
	for _, h := range l.members {
		block, _ := pem.Decode([]byte(h.Run("cat", "/var/lib/elastic-etcd/tls/member.pem")))
		certificate, err := x509.ParseCertificate(block.Bytes)
		l.must(err)
		ends = append(ends, certificate.NotAfter)
	}

	time.Sleep(time.Until(slices.MaxFunc(ends, time.Time.Compare)))
}
