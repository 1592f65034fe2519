package diagnosis

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestDoctorNamesWhatItCannotReach runs doctor against a healthy cluster that it cannot reach: first with an expired
// client certificate, and then from another machine, by a name that does not resolve.
func TestDoctorNamesWhatItCannotReach(t *testing.T) {
	slots.Parallel(t)
	s := &scenario.Scenario{T: t, Lab: cluster.New(t)}
	s.Lab.Secure()
	hosts := s.Lab.Hosts(3, etcds.Some(t.Name(), etcds.Since("3.5")...)[0])
	s.Lab.Found(hosts...)
	want := func(r cluster.Result, code int, texts ...string) {
		t.Helper()
		out := r.Stdout + r.Stderr
		if harmful := regexp.MustCompile(`Start etcd|\bstart (the|its other) members|evict|recover|no-quorum|member-down|No risk`).FindString(out); harmful != "" || r.Code != code {
			t.Errorf("want status %d, and not %q: %s", code, harmful, r)
		}
		for _, text := range texts {
			if !strings.Contains(out, text) {
				t.Errorf("want %q: %s", text, r)
			}
		}
	}

	expired := s.Lab.DatedCerts("expired", time.Now().Add(-2*time.Hour), time.Now().Add(-time.Hour))
	want(hosts[0].Elastic(append(scenario.TLSFlags(expired), "doctor")...), 4, "(unreachable)", "this host's certificate "+expired.Cert, "openssl s_client -connect")

	need.Namespaces(t, "a resolver of its own")
	s.Lab.UseDNS(s.Lab.Addr()) // no server listens there
	want(s.Lab.Elastic(append(scenario.TLSFlags(s.Lab.ClientCerts()), "doctor", "--endpoints=https://db1.invalid:2379")...), 75, "getent hosts db1.invalid")
}
