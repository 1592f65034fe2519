package cli

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/start"
	"github.com/sttts/elastic-etcd/joiner"
)

// runStart is the main job of elastic-etcd: it reads the settings, decides how etcd starts, delivers the configuration,
// and records the start. It returns the last plan, or the zero value if it has failed before a decision.
//
// openHost reads the settings, opens the host with them, and enters the sandbox.
func runStart(ctx context.Context, openHost func() (*host.Host, error), to start.Destination) (joiner.Plan, error) {
	h, err := openHost()
	if err != nil {
		return joiner.Plan{}, err
	}

	s := start.New(h, to)
	d, err := s.Decide(ctx)
	if d.IsOutdated { // the host has fetched new settings from the cluster
		s.Close()
		return runStart(ctx, openHost, to)
	}
	defer s.Close()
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
