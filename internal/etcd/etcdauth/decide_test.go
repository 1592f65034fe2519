package etcdauth

import (
	"testing"
)

func TestDecide(t *testing.T) {
	for what, c := range map[string]struct {
		facts Facts
		want  Step
	}{
		"just founded":                      {Facts{Bootstrapped: true}, Enable},
		"killed after the switch":           {Facts{Bootstrapped: true, On: true}, Settle},
		"another founder was first":         {Facts{Bootstrapped: true, On: true, Settled: true}, Leave},
		"switched off by an operator":       {Facts{Bootstrapped: true, Settled: true}, Leave},
		"founded with --auth=no":            {Facts{Bootstrapped: true, Declined: true}, Settle},
		"older than its secret":             {Facts{}, Leave},
		"older than its secret, and empty":  {Facts{Unused: true}, Leave},
		"a client, on a founder":            {Facts{Trigger: NewClient, Bootstrapped: true}, Enable},
		"the first client, from elsewhere":  {Facts{Trigger: NewClient, Unused: true}, Enable},
		"the first client, with --auth=no":  {Facts{Trigger: NewClient, Unused: true, Declined: true}, Leave},
		"the first client, auth is settled": {Facts{Trigger: NewClient, Unused: true, Settled: true}, Leave},
		"a client of a cluster in use":      {Facts{Trigger: NewClient}, Leave},
		"a request beats all":               {Facts{Trigger: Request, Declined: true, Settled: true}, Enable},
		"a request, again":                  {Facts{Trigger: Request, On: true, Settled: true}, Leave},
	} {
		if got := Decide(c.facts); got != c.want {
			t.Errorf("%s: got step %d, want %d", what, got, c.want)
		}
	}
}
