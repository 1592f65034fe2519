package security

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestOwnCertificateOutOfDate joins with a certificate that is outside its validity period. The host waits, because the
// certificate may yet be renewed, and names the file. It cannot rely on the server's TLS alert, which is often lost.
func TestOwnCertificateOutOfDate(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			lab := cluster.New(t)
			lab.Secure()
			s := scenario.NewIn(t, lab, 1)
			h := lab.Host(version)
			s.BootstrapWith(scenario.TLSFlags(lab.ClientCerts()), h)
			now := time.Now()
			for _, certs := range []cluster.Certs{
				lab.DatedCerts("ended", now.Add(-2*time.Hour), now.Add(-time.Hour)),
				lab.DatedCerts("not-begun", now.Add(time.Hour), now.Add(2*time.Hour)),
			} {
				r := s.Elastic(lab.Host(version), append(scenario.TLSFlags(certs), "-cluster-size=3", "-dead-after=2s", "-timeout=5s")...)
				s.Want(r, 75, "tls-failed")
				if !strings.Contains(r.Stderr, "this host's certificate "+certs.Cert) {
					t.Errorf("the log does not name the certificate: %s", r)
				}
			}
		})
	}
}

// TestStatusWithoutQuorumByEndpoint checks that status finds a member by its client
// URL, even if it answers only on its peer port because it started without a quorum.
func TestStatusWithoutQuorumByEndpoint(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			s.Bootstrap(hosts...)
			for _, h := range hosts {
				h.Stop()
			}

			hosts[0].Resume()
			s.Lab.WaitFor("status to find the member", func(context.Context) error {
				r := s.Lab.Elastic("status", "-endpoints="+hosts[0].ClientURL())
				if r.Code != 75 || !strings.Contains(r.Stdout, "NO QUORUM: 1 of 3 voters answer this host") || strings.Contains(strings.ToLower(r.Stdout+r.Stderr), "start the members") {
					return fmt.Errorf("%s", r)
				}
				return nil
			})
		})
	}
}
