package joiner

import (
	"slices"
	"testing"
)

// TestRestoreRecordsRun: if the restore fails after the data was archived, this host cannot bootstrap an empty
// cluster under the same token. Under a new token of size 1, it bootstraps the restored cluster.
func TestRestoreRecordsRun(t *testing.T) {
	p := host(1)
	p.Consents, p.Restore = true, &Restoring{File: "backup.db", Token: "new"}
	for name, c := range map[string]struct {
		d    Discovery
		want bool
	}{
		"the token of the former cluster": {observed().Discovery, true},
		"no token":                        {Discovery{}, true},
		"a token of another host":         {Discovery{Kind: KindV2, Token: token, Size: 1, Entries: []Entry{founder(2)}}, true},
		"a new token":                     {Discovery{Kind: KindV2, Token: token, Size: 1}, false},
	} {
		o := hasData(1)
		o.Discovery = c.d
		if plan := DecideRestore(p, o); plan.Step != StepArchive || plan.RecordRun != c.want {
			t.Errorf("%s: %+v", name, plan)
		}
	}
}

// TestLeavesBehind: hosts that joined after the first restore of three must stay down, too.
func TestLeavesBehind(t *testing.T) {
	second := Disk{ClusterID: 3, Restore: Recovered{Former: []ID{1, 2}}}
	for name, c := range map[string]struct {
		disk     Disk
		snapshot ID
		want     []ID
	}{
		"a new host":                      {Disk{}, 1, []ID{1}},
		"a file name without the cluster": {Disk{ClusterID: 1}, 0, []ID{1}},
		"a third restore":                 {second, 1, []ID{1, 2, 3}},
	} {
		if got := (Restoring{Cluster: c.snapshot}).LeavesBehind(c.disk); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
