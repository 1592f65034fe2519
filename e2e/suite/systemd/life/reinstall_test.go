package life

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// The steps in this file are for hosts with fixed addresses, which all get the same files at their first boot.

// stepsWithNewAddresses add hosts that a fixed list does not have.
var stepsWithNewAddresses = []string{"shrink", "clone", "replace", "recover", "restore"}

// provisionAll creates a cluster of a kind that has provision. Nobody logs in before it serves.
func (l *life) provisionAll() {
	l.want = values{minor: l.kind.minor, quota: 2 << 30, maxTxnOps: 128}
	for range 3 {
		l.members = append(l.members, &host{Machine: l.Machine()})
	}
	l.booted = append(l.booted, l.members...)

	l.reinstall(l.members...)
	for _, h := range l.members {
		l.awaitEtcd(h)
	}

	l.addClient()
	l.startApplications()
}

// reinstall erases the disks of hosts, and boots them from the kind's files.
func (l *life) reinstall(hosts ...*host) {
	for _, h := range hosts {
		h.Reinstall()
	}

	l.kind.provision(l, hosts)
	for _, h := range hosts {
		h.Boot()
	}
}

func (l *life) reinstallOne() {
	h := l.anyMember()
	before := l.memberOf(h).ID

	l.reinstall(h)

	if l.memberOf(h).ID == before {
		l.Errorf("%s is still member %x, want a new member", h.Name, before)
	}
}

// reinstallTwo reinstalls two hosts while the third, which has the data, is off.
func (l *life) reinstallTwo() {
	survivor := l.anyMember()
	empty := without(l.members, survivor)

	// A recovery keeps only the writes that the survivor has received.
	l.app.stop()
	l.checkKeys(l.remote(survivor))
	survivor.PowerOff()

	l.reinstall(empty...)
	l.checkWaiting(empty)

	survivor.Boot()
	l.await("etcd to run on "+survivor.Name, func(context.Context) error {
		_, err := survivor.Try("bash", "-ec", findDataDir)
		return err
	})
	l.checkWaiting(empty)

	l.rescue(survivor, advice.HostsLost)
	l.restartApplications()
}

// checkWaiting fails if etcd starts on one of these hosts. It watches them for several times their --dead-after,
// because that is when a host would take the silence of another for an answer.
func (l *life) checkWaiting(hosts []*host) {
	l.Helper()
	const watchTime = 30 * time.Second

	for _, h := range hosts {
		l.await("elastic-etcd to wait on "+h.Name, func(context.Context) error {
			_, err := h.Try("journalctl", "--unit=etcd", "--grep=reason=")
			return err
		})
	}

	end := time.Now().Add(watchTime)
	for pace := time.Tick(pollEvery); time.Now().Before(end); <-pace {
		for _, h := range hosts {
			if systemd.EtcdProperty(h.Machine, "ExecMainPID") != "0" {
				l.Fatalf("etcd has started on %s, although another host has the cluster's data", h.Name)
			}
		}
	}

	for _, h := range hosts {
		if state := systemd.EtcdProperty(h.Machine, "ActiveState"); state != "activating" {
			l.Fatalf("the unit of etcd is %s on %s, want it to keep waiting", state, h.Name)
		}
		if _, err := l.tries(h, "elastic-etcd status"); err == nil {
			l.Errorf("status succeeds on %s, which is in no cluster", h.Name)
		}
	}
}
