package security

import (
	"context"
	"crypto/x509"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
)

// TestOneSecret bootstraps a cluster and wipes an initial member. It then replaces a member with a host whose outgoing
// connections use a different source address from the one it advertises. For every second etcd version, --hosts
// contains DNS names.
func TestOneSecret(t *testing.T) {
	slots.Parallel(t)
	for i, version := range etcds.Since("3.4") {
		t.Run(version, func(t *testing.T) {
			s, network := scenario.NewWithUntidyNetwork(t)
			hosts := s.Lab.Hosts(4, version)
			if i%2 == 0 {
				scenario.UseDNSNames(hosts[:3])
			}

			l := scenario.NewSecretGroup(s, hosts[:3])
			l.BootAll(scenario.BootstrapReasons, "flags", hosts[:3], "--new")
			original := l.WaitVoters(3)

			hosts[0].Kill()
			hosts[0].Wipe()
			if err := os.RemoveAll(hosts[0].DataDir + ".tls"); err != nil {
				t.Fatal(err)
			}

			bootBeforeLease(l, network, "join-listed", "json", hosts[0], "--new")
			l.WaitVoters(3)
			wantOnlyMembersAtPeerPort(l, hosts[0])
			s.WantExit(l.StartElastic(hosts[0], "promote").Wait(), 0, "promote-done")

			hosts[2].Kill()
			second := s.Lab.Addr()
			script := fmt.Sprintf("ip link add second type veth peer name third && ip addr add %s/32 dev second && for to in %s %s; do ip route add $to dev tap0 src %[1]s; done", second, hosts[0].Addr, hosts[1].Addr)
			if err := network.Port(hosts[3]).Do(exec.Command("sh", "-ec", script).Run); err != nil {
				t.Fatal(err)
			}

			l.BootAll("join-listed", "yaml", hosts[3:], "--address="+hosts[3].Addr)
			if now := l.WaitVoters(3); now != original {
				t.Fatalf("%s has become %s", original, now)
			}

			wantSecretNowhere(l)
		})
	}
}

// wantOnlyMembersAtPeerPort checks that the peer port admits only the members' common name. The key for this setting in
// a configuration file differs between etcd versions.
func wantOnlyMembersAtPeerPort(l *scenario.SecretGroup, h *cluster.Host) {
	l.Helper()
	for _, c := range []struct {
		as       secret.Subject
		admitted bool
	}{{secret.Member(), true}, {secret.Admin(), false}} {
		dial := func(context.Context, string, string) (net.Conn, error) { return l.Handshake(h, "2380", c.as) }
		client := http.Client{Transport: &http.Transport{DialTLSContext: dial, DisableKeepAlives: true}, Timeout: time.Minute}
		res, err := client.Get("https://" + h.Addr + ":2380/members")
		if err == nil {
			res.Body.Close()
		}
		if (err == nil) != c.admitted {
			l.Fatalf("%+v at the peer port: %v", c.as, err)
		}
	}
}

// wantSecretNowhere checks that the secret appears in no log, output or history.
func wantSecretNowhere(l *scenario.SecretGroup) {
	l.Helper()
	line := l.CAs()[0].Secret().Reveal()
	var found []string
	err := filepath.WalkDir(l.Lab.Dir(), func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Name() == "member" {
			return fs.SkipDir
		}
		if text, _ := os.ReadFile(path); strings.Contains(string(text), line[20:]) {
			found = append(found, path)
		}
		return err
	})
	if err != nil || len(found) != 1 { // the output of secret new
		l.Fatalf("the secret is in %q: %v", found, err)
	}
}

// TestRenewal runs maintain over several certificate lifetimes. Then a host stays off for longer than one lifetime.
func TestRenewal(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s, _ := scenario.NewWithUntidyNetwork(t)
			hosts := scenario.UseDNSNames(s.Lab.Hosts(3, version))
			l := scenario.NewSecretGroup(s, hosts, "--cert-lifetime=30s")
			l.BootAll(scenario.BootstrapReasons, "flags", hosts, "--new")
			l.WaitVoters(3)
			serials := map[string]bool{}
			for tick := time.Tick(2 * time.Second); len(serials) < 4*len(hosts); <-tick { // stands in for the systemd timer
				for _, h := range hosts {
					if r := l.StartElastic(h, "maintain").Wait(); r.Code != 0 && r.Code != 75 || !h.Running() {
						t.Fatalf("etcd runs: %t; maintain: %s", h.Running(), r)
					}
					served(l, h, "2379")
					serials[served(l, h, "2380").SerialNumber.String()] = true
				}
			}

			l.WaitVoters(3)

			off := hosts[0]
			off.Stop()
			wantExpiredRenewedAtStart(l, off)
		})
	}
}

// served returns the certificate of a port. The handshake fails if it has expired.
func served(l *scenario.SecretGroup, h *cluster.Host, port string) *x509.Certificate {
	l.Helper()
	conn, err := l.Handshake(h, port, secret.Member())
	if err != nil {
		l.Fatalf("%s at port %s: %v", h.Name, port, err)
	}
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0]
}

// wantExpiredRenewedAtStart gives a host the certificates of last year, and starts it.
func wantExpiredRenewedAtStart(l *scenario.SecretGroup, h *cluster.Host) {
	l.Helper()
	old := membercerts.Host{Dir: membercerts.Dir(h.DataDir + ".tls"), CAs: l.CAs(), Names: []string{h.Addr}, Lifetime: time.Hour}
	if err := os.Remove(old.Dir.Path(membercerts.MemberFile)); err != nil { // otherwise Renew would keep its expiry date
		l.Fatal(err)
	}

	if _, err := old.Renew(time.Now().AddDate(-1, 0, 0)); err != nil || old.Dir.HasUsableCert(time.Now()) {
		l.Fatalf("the certificate has not expired: %v", err)
	}

	l.BootAll(scenario.ResumeReasons, "flags", []*cluster.Host{h})
	l.Lab.WaitFor("etcd to serve", func(context.Context) error {
		conn, err := l.Handshake(h, "2379", secret.Admin())
		if err == nil {
			conn.Close()
		}
		return err
	})
}

// TestBadSecret checks that each problem with the secret is reported. It prevents a new host from joining, but does not
// prevent an existing member from starting.
func TestBadSecret(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s, _ := scenario.NewWithUntidyNetwork(t)
			hosts := s.Lab.Hosts(2, version)
			l := scenario.NewSecretGroup(s, hosts[:1])
			l.BootAll(scenario.BootstrapReasons, "flags", hosts[:1], "--new")
			l.WaitVoters(1)
			good := l.CAs()[0].Secret().Reveal()
			for _, c := range []struct {
				text, says string
				mode       os.FileMode
			}{{good[:40] + good[41:], "typing error", 0o600}, {secret.New().Reveal(), "another cluster", 0o600}, {good, "other users can read", 0o644}} {
				bad := s.SaveConfig(c.text)
				if err := os.Chmod(bad, c.mode); err != nil {
					t.Fatal(err)
				}
				if r := l.StartElastic(hosts[1], "-o=flags", "--secret-file="+bad, "--cluster-size=2").Wait(); r.Code == 0 || !strings.Contains(r.Stderr, c.says) {
					t.Fatalf("a fresh host, %s: %s", c.says, r)
				}
				hosts[0].Stop()
				r := l.StartElastic(hosts[0], "-o=flags", "--secret-file="+bad).Wait()
				if s.Want(r, 0, scenario.ResumeReasons); !strings.Contains(r.Stderr, c.says) {
					t.Fatalf("a member, %s: %s", c.says, r)
				}
				hosts[0].Launch(scenario.AdvisedEnv(r), strings.Fields(r.Stdout)...)
				l.WaitVoters(1)
			}
		})
	}
}
