//go:build long

package bootstrap

import (
	"context"
	"fmt"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// listKinds has each way to list the initial members. It returns the flags, and adds the DNS records that they need.
var listKinds = map[string]struct {
	size  int
	flags func(listedHosts) []string
}{
	"addresses":       {3, listAddresses},
	"one address":     {1, listAddresses},
	"group":           {3, listGroup},
	"initial-cluster": {3, func(l listedHosts) []string { return scenario.StaticListFlags(l.hosts) }},
	"SRV":             {3, listSRV},
}

func listAddresses(l listedHosts) []string { return []string{scenario.HostsFlag(l.hosts), "--new"} }

func listGroup(l listedHosts) []string {
	const name = "all." + scenario.Domain
	zone := scenario.NewZone(l.T, l.Lab)
	for _, h := range l.hosts {
		zone.Add("%s. 1 IN A %s", name, h.Addr)
	}
	return []string{"--hosts=" + name, "--new", "--cluster-size=3"}
}

func listSRV(l listedHosts) []string {
	zone := scenario.NewZone(l.T, l.Lab)
	for _, h := range l.hosts {
		h.DNSName = h.Name + "." + scenario.Domain
		zone.AddHost(h)
	}
	return []string{"--discovery-srv=" + scenario.Domain, "--initial-cluster-state=new", "--cluster-size=3"}
}

// TestLastReleaseWithStandingNew: the last release has bootstrapped from a list, and the flag that allows that has
// stayed. Its members are upgraded one by one, and then one loses its data.
func TestLastReleaseWithStandingNew(t *testing.T) {
	lastRelease := need.LastRelease(t)
	slots.Parallel(t)

	for name, kind := range listKinds {
		for _, hasSecret := range []bool{false, true} {
			t.Run(name+"/"+secretName(hasSecret), func(t *testing.T) {
				l := newHosts(t, kind.size, etcds.Some(t.Name(), etcds.Since("3.4")...)[0])
				if hasSecret {
					l = l.withSecret()
				}
				l = l.with(kind.flags(l)...)

				old := l
				old.binary = lastRelease
				l.upgrade(old.bootstrap())
			})
		}
	}
}

func (l listedHosts) upgrade(id uint64) {
	load := l.StartLoad(l.hosts)
	for _, h := range l.hosts {
		l.awaitOperations(load)
		h.Stop()
		l.boot(scenario.ResumeReasons, h)
		l.waitComplete()
	}

	wiped := l.hosts[0]
	if len(l.hosts) == 1 {
		load.Verify(wiped)
		wiped.Kill()
		wiped.Wipe()
		l.WantWait(l.start(wiped), "founder-has-past")
		return
	}

	wiped.Kill()
	wiped.Wipe()
	l.join(wiped)
	if now := l.waitComplete(); now != id {
		l.Fatalf("the hosts are in cluster %x, want %x", now, id)
	}
	load.Verify(l.hosts...)
}

func (l listedHosts) awaitOperations(load *scenario.Load) {
	before, _ := load.Counts()
	l.Lab.WaitFor("the client to be served", func(context.Context) error {
		if answered, _ := load.Counts(); answered < before+scenario.MinOperations {
			return fmt.Errorf("%d operations were answered", answered-before)
		}
		return nil
	})
}
