package exit

import (
	"errors"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestSummary(t *testing.T) {
	const url = "http://n1:2379"
	noQuorum := func(failure joiner.Failure) *Error {
		view := joiner.View{From: url, ClusterID: 0xc1, Members: []joiner.Member{{ID: 1, Name: "n1", ClientURLs: []string{url}}}}
		return OfPlan(joiner.WhyNot(joiner.Policy{}, joiner.Observation{Views: []joiner.View{view}, Failures: []joiner.Failure{failure}}))
	}

	leaderless := noQuorum(joiner.Failure{URL: url, Error: "no leader"})

	const summary = "the cluster has no quorum, so nothing is changed"
	for name, c := range map[string]struct {
		err  *Error
		want string
	}{
		"a plan":                    {leaderless, summary},
		"a wrapped plan":            {Errorf("stop: %w; etcd runs", leaderless), "stop: " + summary + "; etcd runs"},
		"failure of another member": {noQuorum(joiner.Failure{URL: "http://n2:2379", Error: "no route"}), summary + " (http://n2:2379: no route)"},
		"a plan with one wording":   {OfPlan(joiner.Plan{Text: "full"}), "full"},
		"no plan":                   {Refused(errors.New("full")), "full"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := c.err.Summary(); got != c.want {
				t.Errorf("Summary() = %q, want %q", got, c.want)
			}
		})
	}
}
