package e2e

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/need"
)

// TestDoctorNamesWhatItCannotReach asks a healthy cluster with an expired client certificate, and from another
// machine by a name that does not resolve.
func TestDoctorNamesWhatItCannotReach(t *testing.T) {
	t.Parallel()
	s := &site{T: t, lab: cluster.New(t)}
	s.lab.Secure()
	hosts := s.lab.Hosts(3, etcds.Some(t.Name(), etcds.Since("3.5")...)[0])
	s.lab.Found(hosts...)
	want := func(r cluster.Result, code int, texts ...string) {
		t.Helper()
		out := r.Stdout + r.Stderr
		if harmful := regexp.MustCompile(`Start etcd|start (the|its other) members|evict|recover|no-quorum|member-down|No risk`).FindString(out); harmful != "" || r.Code != code {
			t.Errorf("want status %d, and not %q: %s", code, harmful, r)
		}
		for _, text := range texts {
			if !strings.Contains(out, text) {
				t.Errorf("want %q: %s", text, r)
			}
		}
	}

	expired := s.lab.DatedCerts("expired", time.Now().Add(-2*time.Hour), time.Now().Add(-time.Hour))
	want(hosts[0].Elastic(append(tlsFlags(expired), "doctor")...), 4, "(unreachable)", "this host's certificate "+expired.Cert, "openssl s_client -connect")

	need.Namespaces(t, "a resolver of its own")
	s.lab.UseDNS(s.lab.Addr()) // no server listens there
	want(s.lab.Elastic(append(tlsFlags(s.lab.ClientCerts()), "doctor", "--endpoints=https://db1.invalid:2379")...), 75, "getent hosts db1.invalid")
}
