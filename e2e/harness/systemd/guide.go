package systemd

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
)

// AsAdmin lets the rest of a script use etcdctl.
const AsAdmin = `eval "$(elastic-etcd client env)"; export ETCDCTL_DIAL_TIMEOUT=30s ETCDCTL_COMMAND_TIMEOUT=30s; `

// SaveFrequent is the command of elastic-etcd-frequent.timer, with the shortest interval.
const SaveFrequent = "elastic-etcd snapshot save --frequent --snapshot-every=10s"

// GuideFleet is a cluster with the addresses of the guide, whose screens are the same in each run.
type GuideFleet struct {
	*ReadmeFleet
	Hosts []*machine.Machine // those whose etcd runs
}

// NewGuideFleet marks the test as parallel. It boots no host yet.
func NewGuideFleet(t *testing.T) *GuideFleet {
	t.Helper()
	g := &GuideFleet{ReadmeFleet: &ReadmeFleet{Fleet: NewDebianFleet(t)}}
	g.Subnet = "10.0.0."
	return g
}

// BootHost boots a host with the secret and these packages of etcd. Its timers never elapse, because they would change
// the cluster at moments that depend on the speed of the test.
func (g *GuideFleet) BootHost(minors ...string) *machine.Machine {
	m := g.BootWithIdleTimer()
	for _, timer := range []string{"frequent", "snapshot"} {
		PutFile(m, "/etc/systemd/system/elastic-etcd-"+timer+".timer.d/idle.conf", "[Timer]\nOnActiveSec=\nOnActiveSec=1d\n")
	}

	g.AddEtcdPackages(m, minors...)

	if g.Secret == "" {
		g.Secret = m.Run("elastic-etcd", "secret", "new")
	}

	PutFile(m, "/root/etcd.secret", g.Secret)
	m.Run("chmod", "600", "/root/etcd.secret")
	return m
}

// Maintain does on each host what the timers would.
func (g *GuideFleet) Maintain() {
	for _, m := range g.Hosts {
		RetryScript(m, "systemctl start elastic-etcd-maintain.service")
		RetryScript(m, SaveFrequent)
		RetryScript(m, "! systemctl list-jobs | grep elastic-etcd")
	}
}

// Settle waits until all members are healthy, and have the usual leader.
func (g *GuideFleet) Settle() {
	g.WantVoters(g.Hosts...)
	g.ChooseLeader()
}

// ChooseLeader makes the second host the leader, if it still runs.
func (g *GuideFleet) ChooseLeader() {
	if len(g.Hosts) < 2 {
		return
	}

	var endpoints []string
	for _, m := range g.Hosts {
		endpoints = append(endpoints, "https://"+m.Addr+":2379")
	}
	RetryScript(g.Hosts[0], AsAdmin+`export ETCDCTL_ENDPOINTS=`+strings.Join(endpoints, ",")+`
		etcdctl move-leader $(etcdctl member list | grep -F //`+g.Hosts[1].Addr+`: | cut -d, -f1)`)
}
