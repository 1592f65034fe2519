package rolloutexec

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func sessionOn(w *hosttest.World) *Session {
	return &Session{status: joiner.Status{Cluster: w.Cluster}, log: w.Host.Log(), checkPatroni: w.Host.Patroni().CheckAll}
}

func TestGuardAsksForAPause(t *testing.T) {
	w := hosttest.New(t, 3)
	p, s := w.AddPatroni(t, "4.1.0"), sessionOn(w)
	if err := s.Guard(t.Context(), rollout.Task{Verb: rollout.Restart}); err == nil || exit.Code(err) != joiner.ExitNeedsHuman || len(s.result.Patroni.Pause) != 1 {
		t.Errorf("without a pause: %v, %+v", err, s.result.Patroni)
	}
	p.Paused = true
	err := s.Guard(t.Context(), rollout.Task{Verb: rollout.Restart})
	s.remindOfPatroni()
	if err != nil || !strings.Contains(w.Log.String(), "resume --wait pg1") {
		t.Errorf("with a pause: %v, %s", err, &w.Log)
	}
}

func TestGuardJudgesAnUpgradeByItsGoal(t *testing.T) {
	w := hosttest.New(t, 1)
	w.Member(1).Details.Version = "3.4.23"
	*w.AddPatroni(t, "") = hosttest.Patroni{Version: "3.0.2", AuthOff: true, Paused: true}
	s := sessionOn(w)
	for range 2 {
		if err := s.Guard(t.Context(), rollout.Task{Verb: rollout.Upgrade, Version: "3.5", Goal: "3.7.3"}); err != nil {
			t.Fatal(err)
		}
	}
	if strings.Count(w.Log.String(), "remove username and password") != 1 || len(s.result.PatroniWarnings) != 1 {
		t.Errorf("want one warning, got %s", &w.Log)
	}
}

func TestOutageNamesPatroniWithAndWithoutConsent(t *testing.T) {
	w := hosttest.New(t, 2)
	w.AddPatroni(t, "4.1.3")
	s := sessionOn(w)
	s.status.Voters = 2
	if _, err := begin(t.Context(), Options{Outsider: "laptop"}, s.cluster); err == nil || !strings.Contains(w.Log.String(), "pause --wait pg1") {
		t.Errorf("without --yes: %v, %s", err, &w.Log)
	}
	if err := s.Guard(t.Context(), rollout.Task{Verb: rollout.Restart}); err != nil || len(s.result.PatroniWarnings) != 1 {
		t.Errorf("with --yes: %v, %q", err, s.result.PatroniWarnings)
	}
}
