package joiner

import "testing"

func TestWhyNotStopOutvoted(t *testing.T) {
	const (
		healthy  = "cluster n1=healthy n2=healthy n3=healthy leader=n2"
		outvoted = "host n1\ndata of=n1 running\n" + "bad-data was-outvoted shares-timeline\n" +
			"running agreeing=(n2, n3) differing=n1\n"
		notOutvoted    = "no quorum has contradicted its running member"
		notReplicating = "its member does not replicate the leader's log"
		unconfirmed    = "too few of the other members have shown the same keys"
	)
	for name, c := range map[string]struct{ scene, want string }{
		"a follower":                 {outvoted + healthy, ""},
		"the leader":                 {outvoted + healthy + " leader=n1", ""},
		"a timer knows no version":   {outvoted + healthy + "\nhost n1 etcd-version=none", ""},
		"a sandbox cannot write":     {outvoted + healthy + "\ndata of=n1 running read-only=data short=full", ""},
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
		"the others have not answered": {outvoted + healthy + "\nrunning agreeing=none outvoted=n1", unconfirmed},
		"it is part of the quorum":     {outvoted + healthy + "\nrunning agreeing=(n1, n2)", unconfirmed},
		"the operator accepts its data": {
			outvoted + healthy + "\nhost n1 lenient-data", "its settings leave that to an operator",
		},

		// These only keep the next start from archiving the data.
		"its data cannot be renamed":  {outvoted + healthy + "\ndata of=n1 running no-archive=(a mount point)", ""},
		"it has no timeline":          {outvoted + healthy + "\nbad-data was-outvoted\nrunning agreeing=(n2, n3) differing=n1", ""},
		"it started without a quorum": {outvoted + healthy + "\nbad-data was-outvoted is-unchecked\nrunning agreeing=(n2, n3) differing=n1", ""},
		"the strategy is add":         {outvoted + healthy + "\nhost n1 strategy=add", ""},
	} {
		if got := WhyNotStopOutvoted(readScene(t, c.scene)); got != c.want {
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
