package e2e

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
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
)

// sameLine is a site whose hosts have one secret and the same flags.
type sameLine struct {
	*site
	file   string // of the secret
	shared []string
	asker  *cluster.Host // no member
}

func newSameLine(s *site, founders []*cluster.Host, more ...string) *sameLine {
	s.Helper()
	l := &sameLine{site: s, file: filepath.Join(s.TempDir(), "etcd.secret")}
	if err := os.WriteFile(l.file, []byte(s.lab.Elastic("secret", "new").Stdout), 0o600); err != nil {
		s.Fatal(err)
	}
	l.shared = append([]string{"--secret-file=" + l.file, hostsFlag(founders), "-dead-after=3s", "-timeout=90s"}, more...)
	return l
}

// run starts elastic-etcd on a host. Hosts that share one loopback are given their address.
func (l *sameLine) run(h *cluster.Host, args ...string) *cluster.Running {
	l.Helper()
	own := []string{"--data-dir=" + h.DataDir, l.versionOf(h)}
	if !l.lab.Untidy() {
		own = append(own, "--address="+h.Addr)
	}
	return h.ElasticBare(slices.Concat(args[:1], l.shared, own, args[1:])...)
}

// boot starts the etcd of each host with nothing but the output of elastic-etcd in a format.
func (l *sameLine) boot(reason, format string, hosts []*cluster.Host, more ...string) {
	l.Helper()
	var runs []*cluster.Running
	for _, h := range hosts {
		runs = append(runs, l.run(h, append([]string{"-o=" + format}, more...)...))
	}
	for i := range l.asTheyEnd(runs) {
		r := runs[i].Wait()
		l.want(r, 0, reason)
		if format == "flags" {
			hosts[i].Launch(advisedEnv(r), strings.Fields(r.Stdout)...)
		} else {
			hosts[i].Launch(advisedEnv(r), "--config-file="+l.saved(r.Stdout))
		}
	}
}

// waitVoters asks as a host that is no member, with the secret alone. It returns the cluster's line.
func (l *sameLine) waitVoters(n int) (first string) {
	l.Helper()
	if l.asker == nil {
		l.asker = l.lab.Host(etcds.Newest())
	}
	l.lab.WaitFor(fmt.Sprint(n, " healthy voters"), func(context.Context) error {
		r := l.asker.ElasticBare(append([]string{"status"}, l.shared...)...).Wait()
		if !strings.Contains(r.Stdout, fmt.Sprintf("%d of %[1]d voter", n)) {
			return fmt.Errorf("%s", r)
		}
		first, _, _ = strings.Cut(r.Stdout, ",")
		return nil
	})
	return first
}

func (l *sameLine) cas() secret.CAs {
	l.Helper()
	cas, err := secret.ReadFile(l.file)
	if err != nil {
		l.Fatal(err)
	}
	return cas
}

// TestOneSecret founds a cluster, wipes a founder, and replaces a member by a host that reaches the
// others from another address than its own. Every other version has names in --hosts.
func TestOneSecret(t *testing.T) {
	t.Parallel()
	for i, version := range etcds.Since("3.4") {
		t.Run(version, func(t *testing.T) {
			s, network := newUntidySite(t)
			hosts := s.lab.Hosts(4, version)
			if i%2 == 0 {
				byName(hosts[:3])
			}
			l := newSameLine(s, hosts[:3])
			l.boot(founding, "flags", hosts[:3], "--new")
			founded := l.waitVoters(3)

			hosts[0].Kill()
			hosts[0].Wipe()
			if err := os.RemoveAll(hosts[0].DataDir + ".tls"); err != nil {
				t.Fatal(err)
			}
			l.bootBeforeLease(network, "join-listed", "json", hosts[0], "--new")
			l.waitVoters(3)
			l.wantOnlyMembersAtPeerPort(hosts[0])
			s.wantEnd(l.run(hosts[0], "promote").Wait(), 0, "promote-done")

			hosts[2].Kill()
			second := s.lab.Addr()
			script := fmt.Sprintf("ip link add second type veth peer name third && ip addr add %s/32 dev second && for to in %s %s; do ip route add $to dev tap0 src %[1]s; done", second, hosts[0].Addr, hosts[1].Addr)
			if err := network.Port(hosts[3]).Do(exec.Command("sh", "-ec", script).Run); err != nil {
				t.Fatal(err)
			}
			l.boot("join-listed", "yaml", hosts[3:], "--address="+hosts[3].Addr)
			if now := l.waitVoters(3); now != founded {
				t.Fatalf("%s has become %s", founded, now)
			}
			l.wantSecretNowhere()
		})
	}
}

// wantOnlyMembersAtPeerPort checks the rule on the common name, whose key in a file differs by version.
func (l *sameLine) wantOnlyMembersAtPeerPort(h *cluster.Host) {
	l.Helper()
	for _, c := range []struct {
		as       secret.Subject
		admitted bool
	}{{secret.Member(), true}, {secret.Admin(), false}} {
		dial := func(context.Context, string, string) (net.Conn, error) { return l.handshake(h, "2380", c.as) }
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

// wantSecretNowhere searches all logs, outputs and histories.
func (l *sameLine) wantSecretNowhere() {
	l.Helper()
	line := l.cas()[0].Secret().Reveal()
	var found []string
	err := filepath.WalkDir(l.lab.Dir(), func(path string, d fs.DirEntry, err error) error {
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

// TestRenewal runs maintain through several lifetimes. Then a host stays off for longer than one.
func TestRenewal(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s, _ := newUntidySite(t)
			hosts := byName(s.lab.Hosts(3, version))
			l := newSameLine(s, hosts, "--cert-lifetime=30s")
			l.boot(founding, "flags", hosts, "--new")
			l.waitVoters(3)
			serials := map[string]bool{}
			for tick := time.Tick(2 * time.Second); len(serials) < 4*len(hosts); <-tick { // the timer
				for _, h := range hosts {
					if r := l.run(h, "maintain").Wait(); r.Code != 0 && r.Code != 75 || !h.Running() {
						t.Fatalf("etcd runs: %t; maintain: %s", h.Running(), r)
					}
					l.served(h, "2379")
					serials[l.served(h, "2380").SerialNumber.String()] = true
				}
			}
			l.waitVoters(3)

			off := hosts[0]
			off.Stop()
			l.wantExpiredRenewedAtStart(off)
		})
	}
}

// served returns the certificate of a port. The handshake fails if it has expired.
func (l *sameLine) served(h *cluster.Host, port string) *x509.Certificate {
	l.Helper()
	conn, err := l.handshake(h, port, secret.Member())
	if err != nil {
		l.Fatalf("%s at port %s: %v", h.Name, port, err)
	}
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0]
}

// wantExpiredRenewedAtStart gives a host the certificates of last year, and starts it.
func (l *sameLine) wantExpiredRenewedAtStart(h *cluster.Host) {
	l.Helper()
	old := membercerts.Host{Dir: membercerts.Dir(h.DataDir + ".tls"), CAs: l.cas(), Names: []string{h.Addr}, Lifetime: time.Hour}
	if err := os.Remove(old.Dir.Path(membercerts.MemberFile)); err != nil { // or its last day would be kept
		l.Fatal(err)
	}
	if _, err := old.Renew(time.Now().AddDate(-1, 0, 0)); err != nil || old.Dir.Usable(time.Now()) {
		l.Fatalf("the certificate has not expired: %v", err)
	}
	l.boot(resume, "flags", []*cluster.Host{h})
	l.lab.WaitFor("etcd to serve", func(context.Context) error {
		conn, err := l.handshake(h, "2379", secret.Admin())
		if err == nil {
			conn.Close()
		}
		return err
	})
}

// TestBadSecret: each mistake is named. It keeps a fresh host out, and no member down.
func TestBadSecret(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s, _ := newUntidySite(t)
			hosts := s.lab.Hosts(2, version)
			l := newSameLine(s, hosts[:1])
			l.boot(founding, "flags", hosts[:1], "--new")
			l.waitVoters(1)
			good := l.cas()[0].Secret().Reveal()
			for _, c := range []struct {
				text, says string
				mode       os.FileMode
			}{{good[:40] + good[41:], "typing error", 0o600}, {secret.New().Reveal(), "another cluster", 0o600}, {good, "other users can read", 0o644}} {
				bad := s.saved(c.text)
				if err := os.Chmod(bad, c.mode); err != nil {
					t.Fatal(err)
				}
				if r := l.run(hosts[1], "-o=flags", "--secret-file="+bad, "--cluster-size=2").Wait(); r.Code == 0 || !strings.Contains(r.Stderr, c.says) {
					t.Fatalf("a fresh host, %s: %s", c.says, r)
				}
				hosts[0].Stop()
				r := l.run(hosts[0], "-o=flags", "--secret-file="+bad).Wait()
				if s.want(r, 0, resume); !strings.Contains(r.Stderr, c.says) {
					t.Fatalf("a member, %s: %s", c.says, r)
				}
				hosts[0].Launch(advisedEnv(r), strings.Fields(r.Stdout)...)
				l.waitVoters(1)
			}
		})
	}
}
