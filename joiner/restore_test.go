package joiner

import (
	"slices"
	"strings"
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
	second := Disk{ClusterID: 3, Restore: RecoveryMarker{Former: []ID{1, 2}}}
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

// TestMayRunBesideRecovery: n1 is recovered. testdata/restore.txt has the rule for a restore.
func TestMayRunBesideRecovery(t *testing.T) {
	former := Former{Cluster: clusterID, Members: []ID{initialMemberID(2), initialMemberID(3)}, Survivor: initialMemberID(1)}
	for line, runs := range map[string]bool{
		"cluster-id=ours lists=(n1, n2, n3)": true,
		"cluster-id=ours lists=n4":           true, // a member that the plan does not know was recovered
		"error=EOF":                          true,
		"cluster-id=ours lists=(n1, n4)":     false, // it has joined the recovered cluster
		"cluster-id=ours":                    false,
		"cluster-id=7 lists=n2":              false,
		"unreached":                          false,
	} {
		_, o := readScene(t, "sighting n2 "+line)
		if _, got := former.MayRun(o.Sightings); got != runs {
			t.Errorf("%s: got %v", line, got)
		}
		if warning := Unreached(o.Sightings); strings.Contains(warning, hostURL(2)) != (line == "unreached") {
			t.Errorf("%s: warns %q", line, warning)
		}
	}
}

// TestTrialAsksNoMember: a restore at localhost leaves the cluster of the snapshot alone.
func TestTrialAsksNoMember(t *testing.T) {
	p := Policy{Former: append(knownMembers(2), Member{PeerURLs: []string{"http://127.0.0.1:2390"}})}
	for own, asked := range map[string]int{"http://localhost:2380": 1, hostURL(4): 3} {
		p.PeerURLs = []string{own}
		if got := p.FormerMembers(Disk{}); len(got) != asked {
			t.Errorf("%s asks %+v", own, got)
		}
	}
}

func TestCheckUnrelated(t *testing.T) {
	for value, valid := range map[string]bool{"c0ffee": true, "https://[::1]:2380": true, "n2": false, "10.0.0.2:2380": false} {
		if err := CheckUnrelated(value); (err == nil) != valid {
			t.Errorf("%s: %v", value, err)
		}
	}
}

// TestCanStopBesideHold: status --can-stop takes no lock, but respects the locks that it cannot rule out.
func TestCanStopBesideHold(t *testing.T) {
	for line, want := range map[string]bool{"held n2": false, "intent unclear=(timed out)": false, "held n1": true, "held n2 restarted": true} {
		s, _ := StatusOf(readScene(t, "host n1\ndata of=n1 running\ncluster n1=healthy n2=healthy n3=healthy\n"+line))
		if may, why := s.CanStop(); may != want {
			t.Errorf("%s: %v, %s", line, may, why)
		}
	}
}
