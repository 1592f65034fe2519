package joiner

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
)

// TestStoredPlaceholder reads a token that a member has repaired. The sample is never rewritten.
func TestStoredPlaceholder(t *testing.T) {
	text, err := os.ReadFile("testdata/placeholder.json")
	if err != nil {
		t.Fatal(err)
	}

	var d Discovery
	if err := json.Unmarshal(text, &d); err != nil {
		t.Fatal(err)
	}

	if !d.LeadsTo(0xc0ffee) {
		t.Errorf("%+v does not lead to its cluster", d)
	}

	// A release without placeholders reads the entry as a registration, and must find that its key is wrong.
	d.Entries[1].Value = "other-" + d.Entries[1].Value
	if _, err := initialMembersOf(d); err == nil {
		t.Error("an earlier release could bootstrap with this token")
	}
}

func TestPlaceholderIsExact(t *testing.T) {
	real := placeholder(0xc0ffee, "1")
	for _, e := range []Entry{
		Registration("used-by-c0ffee-1", []string{hostURL(1)}, token),
		{Key: "1", Value: real.Value},
		{Key: real.Key, Value: "used-by-"},
	} {
		if cluster, is := e.PlaceholderOf(); is {
			t.Errorf("%v is taken for a placeholder of %s", e, cluster)
		}
	}
}

func TestOrigin(t *testing.T) {
	const cluster ID = 0xc0ffee
	used := Placeholders(cluster, 3)
	for _, c := range []struct {
		entries []Entry
		want    ID
	}{
		{used, cluster},
		{nil, 0},
		{[]Entry{{Key: "1"}, {Key: "2"}, {Key: "not a member ID"}}, 0},
	} {
		if got := (Discovery{Kind: KindBucket, Size: 3, Entries: c.entries}).Origin(); got != c.want {
			t.Errorf("%v leads to %s, want %s", c.entries, got, c.want)
		}
	}

	if len(used) != 3 {
		t.Errorf("%d placeholders for three slots", len(used))
	}
}

func TestUpdateToken(t *testing.T) {
	const (
		n4       = "host n4 group\ndata of=n4 running\n"
		replaced = "cluster n4=healthy n5=healthy n6=healthy\n"
	)
	for name, tc := range map[string]struct{ scene, want string }{
		"up to date":            {n4 + "token n1 n2 n3 n4 n5 n6\n" + replaced, ""},
		"missing":               {n4 + "token n1 n2 n3 n5\n" + replaced, "+n4"},
		"stale":                 {n4 + "token n1 n2 n3 n7 n4 n8 n5\n" + replaced, "-n7 -n8"},
		"invalid":               {n4 + "token n1 n2 n3 n4\nregistration key=1 value=junk\n" + replaced, "-junk"},
		"a learner's":           {n4 + "token n1 n2 n3 n4 n7\ncluster n4=healthy n7=(added learner)\n", ""},
		"during a join":         {n4 + "token n1 n2 n3 n7\n" + replaced + "intent n8\n", "+n4"},
		"the service is down":   {n4 + "token size=0 error=(refused)\n" + replaced, ""},
		"an earlier answer":     {n4 + "token n1 n2 n3 n7 error=(canceled)\n" + replaced, "+n4 -n7"},
		"another cluster's":     {n4 + "token n1 n2 n9 n7\n" + replaced, ""},
		"a successor":           {"host n4 group\ndata of=n4 running cluster-id=c0ffee\ntoken n1 n2 n3 n7 successors=(c0ffee)\ncluster n4=healthy id=c0ffee\n", "+n4 -n7"},
		"beside a successor":    {n4 + "token n1 n2 n3 n7 successors=(c0ffee)\n" + replaced + "cluster n7=healthy id=c0ffee\n", "+n4"},
		"beside a stranger":     {n4 + "token n1 n2 n3 n7 checked=(c0ffee)\n" + replaced + "cluster n7=healthy id=c0ffee\n", "+n4 -n7"},
		"a list":                {n4 + "list n1 n2 n3\n" + replaced, ""},
		"removed":               {n4 + "token n1 n2 n3 n7\ncluster n5=healthy n6=healthy\n", ""},
		"its etcd does not run": {"host n4 group\ndata of=n4\ntoken n1 n2 n3 n7\n" + replaced, ""},
		"no group":              {"host n4\ndata of=n4 running\ntoken n1 n2 n3 n7\n" + replaced, "+n4"},

		"an empty token":           {n4 + "token\n" + replaced, "+slot +slot +slot +n4 +n5 +n6"},
		"an empty one, no group":   {"host n4\ndata of=n4 running\ntoken\n" + replaced, "+slot +slot +slot +n4 +n5 +n6"},
		"a member has a slot":      {n4 + "token n4\n" + replaced, "+slot +slot +n5 +n6"},
		"a new host has a slot":    {n4 + "token n1 n7\n" + replaced, "+slot +n4 +n5 +n6"},
		"an interrupted repair":    {n4 + "token n7\nplaceholder\n" + replaced, "+slot +n4 +n5 +n6"},
		"repaired":                 {n4 + "token n1 n7\nplaceholder\nplaceholder\n" + replaced, "+n4 -slot"},
		"repaired by another":      {n4 + "token\nplaceholder cluster=c0ffee\n" + replaced, ""},
		"free slots, no quorum":    {"host n1\ndata of=n1 running\ntoken n1\n", "+slot +slot +n2 +n3"},
		"free slots, stopped":      {"host n4\ndata of=n4\ntoken\n" + replaced, ""},
		"free slots, not listed":   {"host n1\ndata of=n1 running\ntoken n1\ncluster n5=healthy n6=healthy\n", "+slot +slot +n2 +n3"},
		"free slots, never formed": {"host n1\ndata of=n1 running\ntoken\ncluster n1=unstarted n2=unstarted\n", ""},
		"the token is lost":        {n4 + "token size=0 missing\n" + replaced, ""},
	} {
		t.Run(name, func(t *testing.T) {
			u := UpdateToken(readScene(t, tc.scene))
			var changes []string
			add := func(sign string, e Entry) {
				host, _, _ := strings.Cut(e.Value, "=")
				if _, is := e.PlaceholderOf(); is {
					host = "slot"
				}
				changes = append(changes, sign+host)
			}

			for _, e := range u.Repair {
				add("+", e)
			}

			if u.Register != nil {
				add("+", *u.Register)
			}

			for _, e := range u.Delete {
				add("-", e)
			}

			if got := strings.Join(changes, " "); got != tc.want {
				t.Errorf("the changes are %q, want %q", got, tc.want)
			}
		})
	}
}

// The package of etcd has started a cluster of one, and the host was just given the token of a new cluster.
func TestPackagedEtcdDoesNotUseToken(t *testing.T) {
	p, o := readScene(t, "host n1\ndata of=n1 running\ntoken\n")
	o.Disk.Members = []Member{{ID: o.Disk.MemberID, PeerURLs: []string{"http://localhost:2380"}, ClientURLs: []string{"http://localhost:2379"}}}
	if u := UpdateToken(p, o); u.Repair != nil {
		t.Errorf("the token gets %v", u.Repair)
	}
}

func TestTokenProblem(t *testing.T) {
	const (
		n4       = "host n4 group\ndata of=n4 running\n"
		replaced = "cluster n4=healthy n5=healthy n6=healthy\n"
		restored = "host n4 group has-secret\ndata of=n4 running cluster-id=c0ffee\ncluster n4=healthy id=c0ffee\n"
	)
	for name, tc := range map[string]struct {
		scene string
		want  TokenProblemKind
	}{
		"up to date":             {n4 + "token n1 n2 n3 n5\n" + replaced, ""},
		"repaired":               {n4 + "token n7 n5\nplaceholder\n" + replaced, ""},
		"unknown":                {n4 + "token size=0 missing\n" + replaced, TokenLost},
		"invalid":                {n4 + "token size=0 invalid=(no size)\n" + replaced, TokenLost},
		"taken by new hosts":     {n4 + "token n1 n2 n7\n" + replaced, TokenLost},
		"free slots":             {n4 + "token n4\n" + replaced, TokenOutdated},
		"only former members":    {n4 + "token n1 n2 n3\n" + replaced, TokenOutdated},
		"down":                   {n4 + "token size=0 error=(timeout)\n" + replaced, TokenUnreachable},
		"rejected":               {n4 + "token size=0 error=(401) refuses\n" + replaced, TokenUnreachable},
		"a successor":            {restored + "token n1 n2 n3 n4 checked=(c0ffee) successors=(c0ffee)\n", ""},
		"perhaps a successor":    {restored + "token n1 n2 n3 n4\n", ""},
		"no successor":           {restored + "token n1 n2 n3 n4 checked=(c0ffee)\n", TokenLost},
		"another source":         {"host n4 endpoints\ndata of=n4 running\ntoken size=0 missing\ncluster n4=healthy named\n", ""},
		"free slots, and that":   {"host n4 endpoints\ndata of=n4 running\ntoken\ncluster n4=healthy named\n", TokenOutdated},
		"a list":                 {n4 + "list n1 n2 n3\n" + replaced, ""},
		"not on a member's host": {"host n7\ntoken n1\n" + replaced, ""},
	} {
		var got TokenProblem
		if problem := TokenProblemOf(readScene(t, tc.scene)); problem != nil {
			got = *problem
		}
		if got.Kind != tc.want {
			t.Errorf("%s: got %+v, want %q", name, got, tc.want)
		}
	}
}
