package joiner

import (
	"strings"
	"testing"
)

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
		"a founder is missing":  {n4 + "token n1 n2\n" + replaced, ""},
		"another cluster's":     {n4 + "token n1 n2 n9 n7\n" + replaced, ""},
		"a successor":           {"host n4 group\ndata of=n4 running cluster-id=c0ffee\ntoken n1 n2 n3 n7 successors=(c0ffee)\ncluster n4=healthy id=c0ffee\n", "+n4 -n7"},
		"beside a successor":    {n4 + "token n1 n2 n3 n7 successors=(c0ffee)\n" + replaced + "cluster n7=healthy id=c0ffee\n", "+n4"},
		"beside a stranger":     {n4 + "token n1 n2 n3 n7 checked=(c0ffee)\n" + replaced + "cluster n7=healthy id=c0ffee\n", "+n4 -n7"},
		"a list":                {n4 + "list n1 n2 n3\n" + replaced, ""},
		"removed":               {n4 + "token n1 n2 n3 n7\ncluster n5=healthy n6=healthy\n", ""},
		"its etcd does not run": {"host n4 group\ndata of=n4\ntoken n1 n2 n3 n7\n" + replaced, ""},
		"no group":              {"host n4\ndata of=n4 running\ntoken n1 n2 n3 n7\n" + replaced, ""},
	} {
		t.Run(name, func(t *testing.T) {
			u := UpdateToken(readScene(t, tc.scene))
			var changes []string
			add := func(sign string, e Entry) {
				host, _, _ := strings.Cut(e.Value, "=")
				changes = append(changes, sign+host)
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
