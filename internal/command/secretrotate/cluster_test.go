package secretrotate

import (
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

func TestResultHasEachWarningOfAllSessionsOnce(t *testing.T) {
	var c Cluster
	a, b := advice.Warning{Text: "a"}, advice.Warning{Text: "b"}
	c.addResult(rolloutexec.Result{HostWarnings: []string{"a"}, PatroniWarnings: []advice.Warning{a}})
	c.addResult(rolloutexec.Result{HostWarnings: []string{"b", "a"}, PatroniWarnings: []advice.Warning{b, a}})

	got := c.End(t.Context(), nil)
	if !slices.Equal(got.HostWarnings, []string{"a", "b"}) {
		t.Errorf("the hosts' warnings are %q, want a and b", got.HostWarnings)
	}
	if !slices.EqualFunc(got.PatroniWarnings, []advice.Warning{a, b}, advice.Warning.Equal) {
		t.Errorf("the warnings about Patroni are %v, want a and b", got.PatroniWarnings)
	}
}
