package access

import (
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestDecide(t *testing.T) {
	for what, c := range map[string]struct {
		facts Facts
		want  Step
	}{
		"just founded":                      {Facts{Founder: true}, Enable},
		"killed after the switch":           {Facts{Founder: true, On: true}, Settle},
		"another founder was first":         {Facts{Founder: true, On: true, Settled: true}, Leave},
		"switched off by an operator":       {Facts{Founder: true, Settled: true}, Leave},
		"founded with --auth=no":            {Facts{Founder: true, Declined: true}, Settle},
		"older than its secret":             {Facts{}, Leave},
		"older than its secret, and empty":  {Facts{Unused: true}, Leave},
		"a client, on a founder":            {Facts{Trigger: NewClient, Founder: true}, Enable},
		"the first client, from elsewhere":  {Facts{Trigger: NewClient, Unused: true}, Enable},
		"the first client, with --auth=no":  {Facts{Trigger: NewClient, Unused: true, Declined: true}, Leave},
		"the first client, auth is settled": {Facts{Trigger: NewClient, Unused: true, Settled: true}, Leave},
		"a client of a cluster in use":      {Facts{Trigger: NewClient}, Leave},
		"a request beats all":               {Facts{Trigger: Request, Declined: true, Settled: true}, Enable},
		"a request, again":                  {Facts{Trigger: Request, On: true, Settled: true}, Leave},
	} {
		if got := Decide(c.facts); got != c.want {
			t.Errorf("%s: got step %d, want %d", what, got, c.want)
		}
	}
}

// TestFounding: the ID is the one that etcd gives to a cluster with its default settings.
func TestFounding(t *testing.T) {
	f := FoundingIn(t.TempDir())
	c := joiner.EtcdConfig{
		InitialCluster:      []joiner.Peer{{Name: "default", URLs: []string{"http://localhost:2380"}}},
		InitialClusterState: joiner.StateExisting, InitialClusterToken: "etcd-cluster",
	}
	if err := f.Note(c); err != nil || f.Pending() {
		t.Fatalf("a host that joins is no founder: %v", err)
	}
	c.InitialClusterState = joiner.StateNew
	if err := f.Note(c); err != nil || f.cluster() != "cdf818194e3a8c32" {
		t.Fatalf("got %q, %v", f.cluster(), err)
	}
	if err := f.Forget(); err != nil || f.Pending() || f.Forget() != nil {
		t.Errorf("after Forget: %v", err)
	}
	if stored := FoundingIn(filepath.Join("testdata", "founder")).cluster(); stored != "cdf818194e3a8c32" {
		t.Errorf("the stored sample names %q", stored)
	}
}
