package confload

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestProvisional(t *testing.T) {
	unresolvable := strings.Repeat("x", 64) + ".invalid" // the label is too long, so the resolver asks no server
	for name, c := range map[string]struct {
		hosts, address, strategy string
		start, provisional       int
		awaited                  string
	}{
		"nothing is missing":          {"127.0.0.1", "127.0.0.1", "replace", 0, 0, ""},
		"a late record":               {unresolvable, "127.0.0.1", "replace", joiner.ExitNotNow, 0, "has no address in DNS"},
		"a late interface":            {"127.0.0.1", "nosuchlink0", "replace", joiner.ExitNotNow, 0, "--address=nosuchlink0"},
		"a wrong address":             {"127.0.0.1", "10.0.0", "replace", exit.CodeUsage, exit.CodeUsage, ""},
		"a late record and a mistake": {unresolvable, "127.0.0.1", "all", joiner.ExitNotNow, exit.CodeUsage, ""},
	} {
		in := Input{Options: defaults(), Unit: etcdunit.OfFile("").Next(), Root: t.TempDir()}
		o := &in.Options
		o.Fleet.Hosts, o.Fleet.Address, o.Strategy, o.DataDir, o.Given.DataDir = c.hosts, c.address, c.strategy, in.Root+"/data", true
		if _, err := Resolve(t.Context(), in, DryRun); exit.Code(err) != c.start {
			t.Errorf("%s: a start exits with %d: %v", name, exit.Code(err), err)
		}
		in.Provisional = true
		s, err := Resolve(t.Context(), in, DryRun)
		if exit.Code(err) != c.provisional || !strings.Contains(s.PlaceholderReason, c.awaited) || (s.PlaceholderReason == "") != (c.awaited == "") {
			t.Errorf("%s: setup exits with %d (%v), and waits for %q", name, exit.Code(err), err, s.PlaceholderReason)
		}
		if c.hosts == unresolvable && s.Policy.Size > 0 {
			t.Errorf("%s: the placeholder gives the size %d", name, s.Policy.Size)
		}
	}
}
