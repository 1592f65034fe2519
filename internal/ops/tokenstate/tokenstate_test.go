package tokenstate

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// newToken creates a token of three, with which no host has registered.
func newToken(t *testing.T) *tokenstore.Source {
	t.Helper()
	s3 := fakes3.Start(t)
	at, err := tokenstore.Create(t.Context(), s3.Store(t, "etcd"), 3)
	if err != nil {
		t.Fatal(err)
	}
	token, err := tokenstore.Open(s3.Store(t, at.Prefix))
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func TestOnlyARunningMemberWritesAHeartbeat(t *testing.T) {
	for name, c := range map[string]struct {
		running bool
		beat    tokenstore.Beat
		written bool
	}{
		"it runs":      {true, tokenstore.Beat{}, true},
		"it stops":     {true, tokenstore.Beat{Stops: true}, true},
		"a dry run":    {true, tokenstore.Beat{DryRun: true}, false},
		"etcd is down": {false, tokenstore.Beat{}, false},
	} {
		token, w := newToken(t), hosttest.New(t, 3)
		w.Disk.Running = c.running
		_, o, _ := w.Host.Observe(t.Context())
		_, err := WriteHeartbeat(t.Context(), token, o, c.beat)
		if got, _ := token.Heartbeat(t.Context()); err != nil || got.Exists != c.written || got.Stopped != c.beat.Stops {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
}

// hanging is a discovery service that never answers.
type hanging struct{ discovery.Source }

func (hanging) Look(ctx context.Context) joiner.Discovery {
	<-ctx.Done()
	return joiner.Discovery{Kind: joiner.KindV2, Error: "it hangs"}
}

func TestFindProblemAsksAgainWithinTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := hosttest.New(t, 3).Host
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, o, _ := h.Observe(ctx)
		o.Discovery = joiner.Discovery{Kind: joiner.KindV2, Error: "no answer yet"}
		began := time.Now()
		problem := FindProblem(ctx, hanging{}, h.Settings().Policy, o)
		if problem == nil || !strings.Contains(problem.Text, "it hangs") || time.Since(began) >= time.Second {
			t.Errorf("%+v after %s", problem, time.Since(began))
		}
	})
}

func TestExplainAbsence(t *testing.T) {
	token, notNow := newToken(t), exit.NotNow(errors.New("no member answers"))
	for name, c := range map[string]struct {
		failure  joiner.Failure
		result   error
		explains bool
	}{
		"no member answers":     {result: notNow, explains: true},
		"a refusal":             {result: exit.Refused(errors.New("denied"))},
		"the secret is missing": {failure: joiner.Failure{Secret: "0a0a0a0a"}, result: notNow},
	} {
		o := joiner.Observation{Discovery: token.Look(t.Context()), Failures: []joiner.Failure{c.failure}}
		err := ExplainAbsence(t.Context(), token, joiner.Policy{}, o, c.result)
		if strings.Contains(err.Error(), "has not been bootstrapped") != c.explains {
			t.Errorf("%s: %v", name, err)
		}
	}
}
