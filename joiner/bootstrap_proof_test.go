package joiner

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// What a request has failed with is not part of a case, because it is not recorded with a decision.
func TestAdviceForAProxyFitsTheFailure(t *testing.T) {
	for name, c := range map[string]struct {
		failure      Failure
		want         Reason
		advisesAlone bool
	}{
		"a terminator hangs up":  {Failure{Denied: TLSFailed, Request: FailedRequest{Reset: true}}, InitialMembersUnproven, true},
		"a certificate is wrong": {Failure{Denied: TLSFailed}, TLSFailed, false},
		"the port is closed":     {Failure{Request: FailedRequest{Refused: true}}, InitialMembersUnproven, false},
		"the host is off":        {Failure{Unreached: true}, InitialMembersUnproven, false},
	} {
		p, o := besideListed([]string{"empty", "silent"})
		c.failure.URL, c.failure.Named = hostURL(3), true
		o.Failures, o.Elapsed = []Failure{c.failure}, p.DeadAfter

		plan := Decide(p, o)
		if got := strings.Contains(plan.Hint, "--cluster-size=3"); plan.Reason != c.want || got != c.advisesAlone {
			t.Errorf("%s: reason %s, advises one host = %t; want %s, %t", name, plan.Reason, got, c.want, c.advisesAlone)
		}
	}
}

func TestFreshStartKeepsOnlyUnusedTokens(t *testing.T) {
	for name, c := range map[string]struct {
		record *BootstrapRecord
		want   BootstrapRecord
	}{
		"no record": {nil, BootstrapRecord{FreshStart: true}},
		"used":      {&BootstrapRecord{Token: "t", Spent: true, ForRestore: true}, BootstrapRecord{FreshStart: true}},
		"unused":    {&BootstrapRecord{Token: "t"}, BootstrapRecord{Token: "t", FreshStart: true}},
	} {
		if diff := cmp.Diff(c.want, Disk{Record: c.record}.WithFreshStart()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
