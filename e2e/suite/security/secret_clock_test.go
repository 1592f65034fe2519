package security

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
)

// TestSecretWithWrongClocks checks that with a wrong system clock, a member keeps its valid certificate and a new host
// waits. Both work normally once the clock is corrected.
func TestSecretWithWrongClocks(t *testing.T) {
	slots.Parallel(t)
	const year = 365 * 24 * time.Hour
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(4, version)
			l := scenario.NewSecretGroup(s, hosts[:3])
			l.BootAll(scenario.BootstrapReasons, "flags", hosts[:3], "--new")
			l.WaitVoters(3)
			wantClockNamed := func(command string, i int, more ...string) {
				t.Helper()
				r := l.StartElastic(hosts[i], append([]string{command, "-timeout=4s"}, more...)...).Wait()
				if r.Code != 75 || !strings.Contains(r.Stderr, "clock") {
					t.Fatalf("with a clock shifted by %s: %s", hosts[i].Clock, r)
				}
			}

			member, certs := hosts[0], membercerts.Dir(hosts[0].DataDir+".tls")
			good := certs.Certificate(membercerts.MemberFile)
			for _, member.Clock = range []time.Duration{time.Until(time.Unix(3600, 0)), 9 * year} {
				wantClockNamed("maintain", 0)
				if !certs.Certificate(membercerts.MemberFile).Equal(good) {
					t.Fatalf("a clock shifted by %s has replaced the certificate", member.Clock)
				}
			}

			member.Stop()
			s.Want(l.StartElastic(member, "-o=flags").Wait(), 0, "resume-unconfirmed")
			if now := certs.Certificate(membercerts.MemberFile); now.Equal(good) || now.NotBefore.After(good.NotBefore) {
				t.Fatalf("after a start years ahead, the certificate is valid from %s to %s", now.NotBefore, now.NotAfter)
			}

			member.Clock = 0
			l.BootAll(scenario.ResumeReasons, "flags", hosts[:1])
			if end := certs.Certificate(membercerts.MemberFile).NotAfter; time.Until(end) > year {
				t.Errorf("with the right clock, the certificate lasts until %s", end)
			}

			l.WaitVoters(3)

			hosts[3].Clock = 2 * time.Hour
			wantClockNamed("-o=flags", 3, "--cluster-size=4")
			hosts[3].Clock = 0
			l.BootAll("join-listed", "flags", hosts[3:], "--cluster-size=4")
			l.WaitVoters(4)
		})
	}
}
