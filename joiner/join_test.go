package joiner

import "testing"

func TestNeedsEntries(t *testing.T) {
	for name, c := range map[string]struct {
		reason Reason
		api    string
		member Member
		want   bool
	}{
		"a long log, by the leader":  {JoinListed, "v3", Member{Health: Health{Match: 5001}}, true},
		"a long log, by the member":  {JoinListed, "v3", Member{Details: Details{Committed: 5001}}, true},
		"a short log":                {JoinListed, "v3", Member{Health: Health{Match: 5000}}, false},
		"etcd 2.3, without leases":   {JoinListed, "v2", Member{Health: Health{Match: 5001}}, false},
		"a member that has its data": {ResumeMember, "v3", Member{Health: Health{Match: 5001}}, false},
	} {
		o := Observation{Clusters: []Cluster{{ID: 7, Named: true, API: c.api, Members: []Member{c.member}}}}
		if id, needs := o.NeedsEntries(Plan{Reason: c.reason}); needs != c.want || needs && id != 7 {
			t.Errorf("%s: cluster %s, %v, want %v", name, id, needs, c.want)
		}
	}

	if _, needs := (Observation{}).NeedsEntries(Plan{Reason: JoinListed}); needs {
		t.Error("entries are needed without a cluster")
	}
}
