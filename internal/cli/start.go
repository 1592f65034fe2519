package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/start"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// maxAttempts stops a start whose settings never settle. A join needs two attempts, and a spare host one more for each
// config set during its wait.
const maxAttempts = 100

// runStart is the main job of elastic-etcd: it reads the settings, decides how etcd starts, delivers the configuration,
// and records the start. It returns the last plan, or the zero value if it has failed before a decision.
//
// openHost reads the settings, opens the host with them, and enters the sandbox.
func runStart(ctx context.Context, openHost func() (*host.Host, error), to start.Destination) (joiner.Plan, error) {
	for range maxAttempts {
		plan, err := attemptStart(ctx, openHost, to)
		if !errors.Is(err, start.ErrSettingsChanged) {
			return plan, err
		}
	}
	return joiner.Plan{}, exit.NotNow(fmt.Errorf("%w %d times during this start", start.ErrSettingsChanged, maxAttempts))
}

// attemptStart is a start with one reading of the settings.
func attemptStart(ctx context.Context, openHost func() (*host.Host, error), to start.Destination) (joiner.Plan, error) {
	h, err := openHost()
	if err != nil {
		return joiner.Plan{}, err
	}

	s := start.New(h, to)
	defer s.Close()
	d, err := s.Decide(ctx)
	if err != nil {
		return d.Plan, err
	}

	if d.Plan.Step == joiner.StepEmit {
		if err := to.Deliver(ctx, h, d); err != nil {
			return d.Plan, err
		}
		s.Record(ctx, d)
	}

	return d.Plan, h.Finish(d.Plan)
}
