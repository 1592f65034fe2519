package joiner

import "testing"

func TestWhyNotRestartToRepair(t *testing.T) {
	const (
		healthy  = "cluster n1=healthy n2=healthy n3=healthy leader=n2"
		outvoted = "host n1\ndata of=n1 running\n" + "bad-data was-outvoted shares-timeline\n" +
			"running agreeing=(n2, n3) differing=n1\n"
		notOutvoted    = "no quorum has contradicted its running member"
		notReplicating = "its member does not replicate the leader's log"
	)
	for name, c := range map[string]struct{ scene, want string }{
		"a follower":                 {outvoted + healthy, ""},
		"the leader":                 {outvoted + healthy + " leader=n1", ""},
		"a timer knows no version":   {outvoted + healthy + "\nhost n1 etcd-version=none", ""},
		"a sandbox cannot write":     {outvoted + healthy + "\ndata of=n1 running read-only=data short=full", ""},
		"it stops to stay down":      {outvoted + healthy + "\ndata of=n1 running no-archive=(a mount point)", ""},
		"nothing was compared":       {"host n1\ndata of=n1 running\n" + healthy, notOutvoted},
		"nothing has differed":       {outvoted + healthy + "\nbad-data shares-timeline", notOutvoted},
		"its etcd has stopped":       {outvoted + healthy + "\ndata of=n1", notOutvoted},
		"it is stuck on another log": {outvoted + "cluster n1=stalled n2=healthy n3=healthy", notReplicating},
		"its log is ahead": {
			outvoted + "cluster n1=(healthy match=120) n2=healthy n3=healthy leader=n2", notReplicating,
		},
		"another member is down": {
			outvoted + "cluster n1=healthy n2=healthy n3=dead", "the others need its member for their quorum",
		},
		"the leader may be the wrong one": {
			outvoted + "cluster n1=(healthy alarms=CORRUPT) n2=healthy n3=healthy leader=n2", "the cluster has an alarm",
		},
		"the others were wiped": {
			outvoted + healthy + "\nbad-data was-outvoted\nrunning agreeing=(n2, n3) differing=n1",
			"its data may be from before a second bootstrap",
		},
		"the strategy is add": {outvoted + healthy + "\nhost n1 strategy=add", "its settings leave that to an operator"},
	} {
		if got := WhyNotRestartToRepair(readScene(t, c.scene)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestHasBadData(t *testing.T) {
	for scene, want := range map[string]bool{
		"fresh": false, "data of=n1\nkeys agreeing=n2": false, "damaged": true, "data of=n1\nkeys differing=n2": true,
	} {
		if _, o := readScene(t, scene); o.HasBadData() != want {
			t.Errorf("%q: got %t, want %t", scene, o.HasBadData(), want)
		}
	}
}
