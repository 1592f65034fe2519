package upgrade

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Check implements rolloutexec.Handler. It checks the whole route, from the task's version to its goal.
func (m Member) Check(ctx context.Context, t rollout.Task) (due bool, err error) {
	_, route, step, err := m.plan(ctx, t)
	return err == nil && m.isDue(ctx, route, step), err
}

// Do implements rolloutexec.Handler. It upgrades this host to the task's version.
func (m Member) Do(ctx context.Context, t rollout.Task) error {
	f, route, step, err := m.plan(ctx, t)
	if err != nil || !m.isDue(ctx, route, step) {
		return err
	}
	for _, warning := range route.Warnings {
		m.Host.Reporter.Log.Warn(format.Printable(warning))
	}
	return m.upgradeOneStep(ctx, f, route, t.Outage)
}

func (m Member) plan(ctx context.Context, t rollout.Task) (f Facts, r Route, step joiner.Version, err error) {
	goal, err := ParseGoal(t.Goal)
	if err == nil {
		step, err = etcdbin.ParseMinor(t.Version)
	}
	if err == nil {
		f, err = m.awaitFacts(ctx)
	}
	if err == nil {
		r, err = m.checkRoute(ctx, f, step, goal)
	}
	return f, r, step, err
}
