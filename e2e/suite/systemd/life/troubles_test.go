package life

import (
	"context"
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// The steps in this file cause a trouble, and leave the way out to the advice of elastic-etcd.

// rescue follows the advice that begins on a host, until all of l.members are healthy.
func (l *life) rescue(from *host, knows advice.Condition) {
	l.Helper()
	l.operator(knows).Rescue(from.Machine, func() bool { return systemd.IsUntroubled(from.Machine, len(l.members)) })
}

func (l *life) operator(knows advice.Condition) systemd.Operator {
	o := systemd.Operator{T: l.T, Knows: knows}
	for _, h := range l.members {
		o.Hosts = append(o.Hosts, h.Machine)
	}
	return o
}

// interrupt kills the first command of a line as soon as a condition holds. The command's output is in /tmp/out.
func (l *life) interrupt(h *host, line, condition string) {
	l.Helper()
	command, _, _ := strings.Cut(line, " && ")
	l.types(h, `trap 'cat /tmp/out' EXIT; : >/tmp/out; `+command+` &>/tmp/out &
		until `+condition+`; do kill -0 $!; sleep 0.01; done
		kill -9 $!`)
}

const hasJob = "test -e /var/lib/elastic-etcd/unfinished"

// interruptRollout kills a rolling operation after its first host, and leaves the rest to another host.
func (l *life) interruptRollout(command string, knows advice.Condition) {
	l.Helper()
	l.interrupt(l.members[0], command, "grep -q 'is done' /tmp/out")

	other := l.members[1]
	l.await("status to name the operation", func(context.Context) error {
		_, err := other.Try("sh", "-c", "elastic-etcd status | head -1 | grep 'has not finished'")
		return err
	})
	l.rescue(other, knows)
}

func (l *life) stopMember() {
	l.types(l.members[0], "systemctl stop etcd")
	l.rescue(l.members[1], "")
}

func (l *life) stopMajority() {
	l.typesOnAll(l.members[1:], "systemctl stop etcd")
	l.rescue(l.members[0], "")
}

func (l *life) forgetRestartLock() {
	l.types(l.members[0], "elastic-etcd hold")
	l.rescue(l.members[1], "")
}

// damageData hits the oldest host, because its list of the others is the most outdated.
func (l *life) damageData() {
	h := l.members[0]
	before := l.memberOf(h).ID

	l.wasDamaged = true
	l.types(h, findDataDir+`systemctl stop etcd; yes | head -c 65536 >"$data/member/snap/db"`)
	l.rescue(h, "")

	if l.memberOf(h).ID == before {
		l.Errorf("%s is still member %x, want a new member", h.Name, before)
	}
}

// findDataDir sets $data, while etcd runs. In a container, etcd is not the main process of its unit.
const findDataDir = `wal=$(readlink /proc/[0-9]*/fd/* | grep -m1 /member/wal/); data=${wal%/member/wal/*}; `

func (l *life) evictByMistake() {
	h := l.members[0]
	name := l.memberOf(h).Name

	l.types(h, "systemctl stop etcd")
	l.types(l.members[1], "elastic-etcd evict "+name)
	l.rescue(h, "")
}

// expireCertificate gives a member the certificate that it would have after a year without its timer.
func (l *life) expireCertificate() {
	if l.kind.secretOnlySigns {
		return
	}

	h := l.members[0]
	all, err := secret.Parse(strings.TrimSpace(h.Run("cat", l.kind.secretPath())))
	l.must(err)
	ca, err := all.CA()
	l.must(err)

	file := strings.TrimSpace(h.Shell("find /var/lib /etc -name member.pem | head -1"))
	block, _ := pem.Decode([]byte(h.Run("cat", file)))
	current, err := x509.ParseCertificate(block.Bytes)
	l.must(err)
	expired, err := ca.Issue(secret.Member(h.Addr), current.PublicKey.(*ecdsa.PublicKey), time.Now().AddDate(0, 0, -2), time.Hour)
	l.must(err)

	l.types(h, systemd.StopTimer("elastic-etcd-maintain"))
	h.Run("sh", "-c", `printf %s "$1" >"$0"`, file, string(secret.CertificatePEM(expired)))
	l.operator("").Rescue(l.members[1].Machine, func() bool { return h.Run("cat", file) != string(secret.CertificatePEM(expired)) })
	l.types(h, "systemctl start elastic-etcd-maintain.timer")
}

// overflow fills the database with live keys. The writes leave free pages behind, so a defragmentation may be enough
// at first. The application then keeps writing.
func (l *life) overflow() {
	const maxRounds = 5
	l.lowerQuota()
	l.want.quota = 1e9

	for round := range maxRounds {
		l.hasCompactedTwice = l.hasCompactedTwice || round > 0
		l.fillWithLiveKeys()
		l.rescue(l.anyMember(), "")

		settings := l.members[0].Run("elastic-etcd", "config", "show", "-o", "json")
		if strings.Contains(settings, fmt.Sprint(l.want.quota)) {
			break
		}
	}

	l.deleteFiller()
}

// wipeInitialMember empties the first host of a cluster that lives on. It must not start afresh.
func (l *life) wipeInitialMember() {
	h := l.members[0]
	wipe(h)

	if _, err := l.tries(h, "elastic-etcd detach --new --yes"); err == nil {
		l.Fatal("a fresh start is allowed beside the running cluster")
	}
	l.rescue(h, advice.FreshStart)
}

// saveAndStop returns the host that has a snapshot with all acknowledged writes.
func (l *life) saveAndStop() *host {
	h := l.anyMember()
	l.app.rewind(l.app.writer.Acknowledged.Load())
	l.types(h, "elastic-etcd snapshot save")
	return h
}

func (l *life) wipeAllAndRestore() {
	h := l.saveAndStop()
	l.wipeAll()
	l.rescue(h, advice.DataLost)
	l.restartApplications()
}

func (l *life) interruptRestore() {
	h := l.saveAndStop()
	l.typesOnAll(l.members, "systemctl stop etcd")
	l.interrupt(h, "elastic-etcd restore --yes /var/backups/etcd", hasJob)
	l.rescue(h, "")
	l.restartApplications()
}

// wipeAll does what a playbook does to reset a cluster.
func (l *life) wipeAll() {
	for _, h := range l.members {
		wipe(h)
	}
	l.typesOnAll(l.members, "systemctl start --no-block etcd")
}

// startAfresh ends a life, because the applications lose their keys and logins.
func (l *life) startAfresh() {
	l.app.stop()
	l.wipeAll()

	isDown := func(h *host) bool { return systemd.EtcdProperty(h.Machine, "ActiveState") != "active" }
	l.operator(advice.FreshStart).Rescue(l.members[0].Machine, func() bool { return !slices.ContainsFunc(l.members, isDown) })

	members := l.types(l.members[0], `eval "$(elastic-etcd client env 2>/dev/null)"; etcdctl member list`)
	if got := strings.Count(members, ", started,"); got != len(l.members) {
		l.Errorf("the new cluster has %d members, want %d", got, len(l.members))
	}
}
