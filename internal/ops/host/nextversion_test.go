package host

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestFaultOfNext checks that a host gives up on the next minor version only if that etcd cannot start.
func TestFaultOfNext(t *testing.T) {
	old, next := joiner.Version{Major: 3, Minor: 6}, joiner.Version{Major: 3, Minor: 7}
	with := func(etcd joiner.Version, faults ...joiner.Fault) joiner.Observation {
		return joiner.Observation{EtcdVersion: etcd, Preflight: joiner.Preflight{Unstartable: faults}}
	}

	flag := joiner.Fault{What: "etcd.service", Wrong: "an unknown flag"}
	for name, c := range map[string]struct {
		chosen joiner.Version
		o      joiner.Observation
		want   bool
	}{
		"it would start":           {next, with(next), false},
		"a setting stops it":       {next, with(next, flag), true},
		"a fault that passes":      {next, with(next, joiner.Fault{Passing: true}), false},
		"it does not run":          {next, with(joiner.Version{}), true},
		"it is slow":               {next, joiner.Observation{EtcdLate: "timeout"}, false},
		"a fault of the other one": {old, with(old, flag), false},
	} {
		var n nextVersion
		chosen := etcdbin.Package{Minor: c.chosen}
		v := joiner.Versions{Cluster: old, JoinsGroup: true}
		if got := n.recordFault(chosen, c.o, v); got != c.want || n.recordFault(chosen, c.o, v) {
			t.Errorf("%s: got %t, want %t, and that only once", name, got, c.want)
		}
	}
}
