package apply

import (
	"testing"
	"time"
)

func TestBackstop(t *testing.T) {
	for name, c := range map[string]struct {
		facts backstopFacts
		want  backstopStep
	}{
		"a member whose hook has refused":  {backstopFacts{data: dataPresent, outcome: refused}, letStart},
		"a member whose hook has not run":  {backstopFacts{data: dataPresent, hasFiles: true}, letStart},
		"the generator has taken over":     {backstopFacts{isWired: true}, letStart},
		"an allowed join":                  {backstopFacts{outcome: allowsEmpty, hasPermit: true}, letStart},
		"a join that was allowed by hand":  {backstopFacts{outcome: allowsEmpty, hasPermit: true, isByHand: true}, letStart},
		"a dropped refusal":                {backstopFacts{outcome: refused, hasFiles: true}, repeatFailure},
		"a hook that waits or was killed":  {backstopFacts{outcome: undecided}, repeatFailure},
		"a refusal by hand":                {backstopFacts{outcome: refused, isByHand: true}, decideFromFiles},
		"a hook that was never reached":    {backstopFacts{}, decideFromFiles},
		"the permit of an earlier start":   {backstopFacts{hasPermit: true}, decideFromFiles},
		"a permit that has been used":      {backstopFacts{outcome: allowsEmpty}, decideFromFiles},
		"data that was lost after apply":   {backstopFacts{outcome: allowsData, hasPermit: true}, decideFromFiles},
		"a oneshot that is not run again":  {backstopFacts{outcome: allowsEmpty, isRunnerActive: true}, refuseOldDecision},
		"an etcd that fails before a WAL":  {backstopFacts{outcome: allowsEmpty, isRunnerActive: true, hasPermit: true}, letStart},
		"a removed hook":                   {backstopFacts{outcome: refused, isHookRemoved: true}, letStart},
		"a removed hook beside some files": {backstopFacts{outcome: refused, isHookRemoved: true, hasFiles: true}, decideFromFiles},
		"a wrapper that hides the data":    {backstopFacts{data: dataUnknown, outcome: refused}, letStartUnchecked},
	} {
		if got := c.facts.next(); got != c.want {
			t.Errorf("%s: next() = %d, want %d", name, got, c.want)
		}
	}
}

func TestHoldsBootTooLong(t *testing.T) {
	const target, timeout = "multi-user.target", 5 * time.Minute
	for _, c := range []struct {
		waiting []string
		waited  time.Duration
		want    bool
	}{
		{[]string{target}, 5 * time.Second, false},
		{[]string{target, "elastic-etcd-hold.service"}, targetPatience, true},
		{[]string{target, "patroni.service"}, targetPatience, false},
		{[]string{target, "patroni.service"}, timeout, true},
		{[]string{"patroni.service"}, time.Hour, false},
		{nil, time.Hour, false},
	} {
		if got := holdsBootTooLong(c.waiting, c.waited, timeout); got != c.want {
			t.Errorf("holdsBootTooLong(%q, %s) = %t, want %t", c.waiting, c.waited, got, c.want)
		}
	}
}
