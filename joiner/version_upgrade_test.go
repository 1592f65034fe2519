package joiner

import "testing"

// TestVersionsInGroup checks the facts on which the choice between two installed versions is based.
func TestVersionsInGroup(t *testing.T) {
	old := Version{3, 6}
	for name, c := range map[string]struct {
		readiness   Readiness
		downgrading bool
		mayUpgrade  bool
	}{
		"ready":        {Ready, false, true},
		"no statement": {"", false, false},
		"a downgrade":  {Ready, true, false},
	} {
		m := Member{ID: 1, ClientURLs: []string{"http://n1:2379"}, Version: old, Details: Details{Version: "3.6.16"}, Readiness: c.readiness, Health: Health{Reached: "http://n1:2379"}}
		cluster := Cluster{ID: 7, Named: true, Version: old, Downgrading: c.downgrading, Members: []Member{m}}
		v := Observation{Disk: Disk{State: DiskFresh}, Clusters: []Cluster{cluster}}.Versions(Policy{Group: true})
		if !v.JoinsGroup || (v.NoUpgrade == "") != c.mayUpgrade {
			t.Errorf("%s: got %+v", name, v)
		}
	}
}
