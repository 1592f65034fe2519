package joiner

import "testing"

// In every small cluster, with its own address or with the original's, a clone neither starts nor changes anything. A
// stranger at a recorded address keeps no member down.
func TestEveryClone(t *testing.T) {
	stranger := View{From: hostURL(1), ClusterID: clusterID + 1, Members: []Member{member(1, "healthy")}}
	for n := 1; n <= largestCluster(t); n++ {
		multisets(n, func(states []string) {
			c := Cluster{ID: clusterID, Version: Version{3, 6}, Leader: 1}
			for i, s := range states {
				c.Members = append(c.Members, member(i+1, s))
			}

			for _, o := range []Observation{observed(c), observed()} {
				o.Elapsed = window
				o.Views = []View{stranger}
				o.Disk = Disk{State: DiskData, ClusterID: c.ID, MemberID: initialMemberID(1), Members: c.Members}
				if plan := Decide(host(1), o); plan.Step != StepEmit {
					t.Fatalf("%s: the original gets %s: %s", states, plan.Step, plan.Text)
				}

				o.Disk.OriginalAt = hostURL(1)
				for _, p := range []Policy{host(1), host(n + 1)} {
					if plan := Decide(p, o); plan.Step != StepRefuse {
						t.Fatalf("%s: the clone %s gets %s: %s", states, p.Name, plan.Step, plan.Text)
					}
				}
			}
		})
	}
}

func TestOnlyARefusalOnAProofIsRecorded(t *testing.T) {
	proven := Disk{State: DiskData, OriginalAt: hostURL(1)}
	for name, c := range map[string]struct {
		disk Disk
		step Step
		want bool
	}{
		"a proof":          {proven, StepRefuse, true},
		"interrupted":      {proven, StepWatch, false},
		"only a suspicion": {Disk{State: DiskData, MemberRemote: true}, StepRefuse, false},
		"recorded already": {Disk{State: DiskData, OriginalAt: hostURL(1), Copy: &CopyRecord{}}, StepRefuse, false},
	} {
		if got := c.disk.MustRecordCopy(Plan{Step: c.step}); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
