package security

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// serves is a condition for Lab.WaitFor.
func serves(h *cluster.Host) func(context.Context) error {
	return func(ctx context.Context) error { return h.TryPut(ctx, "key", "value") }
}

// TestPeerAutoTLS bootstraps and grows a cluster whose peers have self-signed certificates, and whose clients use plain
// http.
func TestPeerAutoTLS(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 1)
			hosts := s.Lab.Hosts(3, version)
			peer := func(h *cluster.Host) string { return "https://" + h.Addr + ":2380" }
			run := func(command string, h *cluster.Host, more ...string) cluster.Result {
				identity := []string{command, "-name=" + h.Name, "-data-dir=" + h.DataDir, "-initial-advertise-peer-urls=" + peer(h), "-cluster-size=3"}
				return s.Lab.Elastic(slices.Concat(identity, s.Flags(h, more...))...)
			}

			boot := func(reason string, h *cluster.Host, more ...string) {
				r := run("-o=flags", h, more...)
				s.Want(r, 0, reason)
				h.StartWith(r.Stdout, "--peer-auto-tls", "--listen-peer-urls="+peer(h))
				s.WantExit(run("promote", h, more...), 0, "promote-done")
				s.Lab.WaitFor(h.Name+" to serve", serves(h))
			}

			boot("found", hosts[0], "-peer-auto-tls")
			r := run("-o=flags", hosts[1])
			if s.Want(r, 78, "tls-failed"); !strings.Contains(r.Stderr, "pass --peer-auto-tls") {
				t.Errorf("the message does not say what works: %s", r)
			}

			boot("join-listed", hosts[1], "-peer-auto-tls")
			s.ListFlags = []string{scenario.EndpointsFlag(hosts[:1])} // with plain http endpoints, the host does not need -peer-auto-tls
			boot("join-listed", hosts[2])
		})
	}
}

// TestClientAutoTLS follows the advice for a member with --auto-tls. Its certificate names the
// address at which it listens, which need not be the one that clients use.
func TestClientAutoTLS(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			lab := cluster.New(t)
			h, other := lab.Host(version), lab.Host(version)
			client := func(h *cluster.Host) string { return "https://" + h.Addr + ":2379" }
			certificate := func(h *cluster.Host) string { return filepath.Join(h.DataDir, "fixtures/client/cert.pem") }
			start := func(h *cluster.Host, at string) {
				h.Start(append(h.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(h), "--auto-tls", "--listen-client-urls="+at, "--advertise-client-urls="+at)...)
			}

			waitStatus := func(at string, code int, text string, more ...string) {
				lab.WaitFor("status of "+at, func(context.Context) error {
					if r := lab.Elastic(append([]string{"status", "-endpoints=" + at}, more...)...); r.Code != code || !strings.Contains(r.Stdout+r.Stderr, text) {
						return fmt.Errorf("%s", r)
					}
					return nil
				})
			}

			start(h, client(h))
			start(other, client(other))
			waitStatus(client(h), 78, "fixtures/client/cert.pem")
			waitStatus(client(h), 3, h.Name, "-cacert="+certificate(h))
			waitStatus(client(other), 78, "--auto-tls", "-cacert="+certificate(h))
			h.Kill()
			moved := "https://" + lab.Addr() + ":2379"
			start(h, moved)
			waitStatus(moved, 3, h.Name, "-cacert="+certificate(h))
		})
	}
}
