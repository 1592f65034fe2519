package security

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestAddressReused gives the address of a killed member to a cluster of one, three times: with the same secret, with
// another secret, and without TLS. Each time, a new host replaces the member, although --hosts still has its address.
func TestAddressReused(t *testing.T) {
	s, _ := scenario.NewWithUntidyNetwork(t)
	hosts := s.Lab.Hosts(6, etcds.Some(t.Name(), etcds.Since("3.4")...)[0])
	l := scenario.NewSecretGroup(s, hosts[:3])
	l.BootAll(scenario.BootstrapReasons, "flags", hosts[:3], "--new")
	original := l.WaitVoters(3)

	for i, c := range []struct {
		says  string
		start func(h *cluster.Host)
	}{
		{"answers for cluster", func(h *cluster.Host) {
			l.BootAll(scenario.BootstrapReasons, "flags", []*cluster.Host{h}, "--new", scenario.HostsFlag([]*cluster.Host{h}))
		}},
		{"has a certificate from another CA", func(h *cluster.Host) {
			scenario.NewSecretGroup(s, []*cluster.Host{h}).BootAll(scenario.BootstrapReasons, "flags", []*cluster.Host{h}, "--new")
		}},
		{"does not use TLS", func(h *cluster.Host) {
			peer, client := "http://"+h.Addr+":2380", "http://"+h.Addr+":2379"
			h.Launch(nil, "--data-dir="+h.DataDir, "--listen-peer-urls="+peer, "--listen-client-urls="+client, "--advertise-client-urls="+client)
		}},
	} {
		reused, fresh := hosts[2+i], hosts[3+i]
		reused.Kill()
		reused.Wipe()
		for _, suffix := range []string{".tls", ".elastic-etcd-founder.json"} {
			if err := os.RemoveAll(reused.DataDir + suffix); err != nil {
				t.Fatal(err)
			}
		}
		reused.DataDir += "-other"
		c.start(reused)
		s.Lab.WaitFor("status to name the other server", func(context.Context) error {
			r := l.StartElastic(hosts[0], "status").Wait()
			named := strings.Contains(r.Stdout, "another server has its address") && strings.Contains(r.Stdout, c.says)
			if !named || strings.Contains(r.Stdout, "next") {
				return fmt.Errorf("want %q, and no step of a rotation: %s", c.says, r)
			}
			return nil
		})
		l.BootAll("join-listed", "flags", []*cluster.Host{fresh})
		reused.Kill()
		if now := l.WaitVoters(3); now != original {
			t.Fatalf("%s has become %s", original, now)
		}
	}
}

// TestJoinBehindAProxy replaces a dead member from hosts whose environment has a proxy that does not work.
func TestJoinBehindAProxy(t *testing.T) {
	s, _ := scenario.NewWithUntidyNetwork(t)
	hosts := s.Lab.Hosts(4, etcds.Some(t.Name(), etcds.Since("3.4")...)[0])
	l := scenario.NewSecretGroup(s, hosts[:3])
	l.BootAll(scenario.BootstrapReasons, "flags", hosts[:3], "--new")
	l.WaitVoters(3)
	const proxy = "https_proxy=http://127.0.0.1:9"
	run := func(h *cluster.Host, env []string, args ...string) cluster.Result {
		args = slices.Concat(args, l.SharedFlags, []string{"--data-dir=" + h.DataDir, l.VersionFlag(h)})
		return s.Lab.ElasticRun(cluster.Command{Dir: h.Dir(), Env: append([]string{"NO_PROXY=", "no_proxy=", "HTTPS_PROXY=", proxy}, env...), Args: args})
	}

	hosts[2].Kill()
	s.Want(run(hosts[2], nil, "-o=flags"), 0, scenario.ResumeReasons)
	s.Want(run(hosts[3], nil, "-o=env", "--peer-proxy=yes"), 75, "answer-undeliverable")
	l.WantOutput(hosts[0], 3, "status", "https://"+hosts[2].Addr+":2380", "2 of 3 voters")

	// The boot script exports NO_PROXY only after elastic-etcd has run.
	r := run(hosts[3], nil, "-o=flags")
	s.Want(r, 0, "join-listed")
	_, advised, warns := strings.Cut(r.Stderr, "before elastic-etcd and etcd: export NO_PROXY=")
	if !warns {
		t.Fatalf("no warning about the proxy: %s", r)
	}

	noProxy := []string{"NO_PROXY=" + strings.Trim(strings.Fields(advised)[0], "'")}
	hosts[3].Launch(noProxy, strings.Fields(r.Stdout)...)
	l.WantOutput(hosts[3], 0, "promote")
	l.WaitVoters(3)
}
