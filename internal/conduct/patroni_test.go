package conduct

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/hosttest"
	"github.com/sttts/elastic-etcd/internal/order"
	"github.com/sttts/elastic-etcd/joiner"
)

func sessionOn(w *hosttest.World) *Session {
	return &Session{cluster: cluster{status: joiner.Status{Cluster: w.Cluster}, log: w.Host.Reporter.Log, checkPatroni: w.Host.CheckPatroni}}
}

func TestGuardAsksForAPause(t *testing.T) {
	w := hosttest.New(t, 3)
	p, s := w.AddPatroni(t, "4.1.0"), sessionOn(w)
	if err := s.Guard(t.Context(), order.Task{Verb: order.Restart}); err == nil || exit.Code(err) != joiner.ExitNeedsHuman || len(s.result.Patroni.Pause) != 1 {
		t.Errorf("without a pause: %v, %+v", err, s.result.Patroni)
	}
	p.Paused = true
	err := s.Guard(t.Context(), order.Task{Verb: order.Restart})
	s.remindOfPatroni()
	if err != nil || !strings.Contains(w.Log.String(), "resume --wait pg1") {
		t.Errorf("with a pause: %v, %s", err, &w.Log)
	}
}
