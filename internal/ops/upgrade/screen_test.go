package upgrade

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestVerdictNamesTheDirection(t *testing.T) {
	for running, want := range map[string]string{
		"3.5.35": "Upgraded to etcd 3.6.18.\n",
		"3.6.16": "Upgraded to etcd 3.6.18.\n",
		"3.7.3":  "Downgraded to etcd 3.6.18.\n",
	} {
		onHost(t, running, 3, func(u *upgrading) {
			u.runs(1, running)
			u.run.Goal.Minor = minor(6)
			u.run.result = Result{Complete: true, Changed: true}

			facts := Facts{Installed: releases(t, "3.6.18")}
			u.run.printRoute(facts, []joiner.Member{*u.Member(1)}, minor(6), Route{})

			if got := output.TextOf(u.run.result); got != want {
				u.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

func TestStepFrom34WarnsOfAuthOnlyIfItIsOn(t *testing.T) {
	for name, isOff := range map[string]bool{"auth is off": true, "auth is on": false} {
		onHost(t, name, 3, func(u *upgrading) {
			for id := range joiner.ID(3) {
				u.runs(id+1, "3.4.45")
			}
			u.Cluster.Version = minor(4)
			u.AddPatroni(t, "").AuthOff = isOff
			s, o, err := u.Host.Observe(u.Context())
			u.must(err)

			warnings := s.Cluster.UnmetConditions(minor(5), withAuthState(u.Context(), u.Host, o).AuthIsOff)

			if got, want := len(warnings) > 0, !isOff; got != want {
				u.Errorf("got the warnings %q, want any: %t", warnings, want)
			}
		})
	}
}
