package apply

import "testing"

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
		"data that was lost after apply":   {backstopFacts{outcome: allowsData}, decideFromFiles},
		"data that only apply has found":   {backstopFacts{outcome: allowsData, hasPermit: true}, letStart},
		"a oneshot that is not run again":  {backstopFacts{outcome: allowsEmpty, isRunnerActive: true}, refuseOldDecision},
		"an etcd that fails before a WAL":  {backstopFacts{outcome: allowsEmpty, isRunnerActive: true, hasPermit: true}, letStart},
		"a removed hook":                   {backstopFacts{outcome: refused, isHookRemoved: true}, letStart},
		"a removed hook beside some files": {backstopFacts{outcome: refused, isHookRemoved: true, hasFiles: true}, decideFromFiles},
		"a wrapper that hides the data":    {backstopFacts{data: dataUnknown}, letStartUnchecked},
		"a refusal behind such a wrapper":  {backstopFacts{data: dataUnknown, outcome: refused}, repeatFailure},
		"a restart after its own decision": {backstopFacts{data: dataPresent, outcome: byBackstop, hasFiles: true}, decideFromFiles},
		"a survivor whose hook is skipped": {backstopFacts{data: dataPresent, isKeptOff: true}, refuseKeptOff},
		"the files of that are gone":       {backstopFacts{data: dataPresent, outcome: byBackstop}, letStart},
	} {
		if got := c.facts.next(); got != c.want {
			t.Errorf("%s: next() = %d, want %d", name, got, c.want)
		}
	}
}
