package apply

// A start that retries inside its unit holds up multi-user.target. But what it waits for may come only after that
// target, as the secret that the runcmd of cloud-init fetches.

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/generator"
)

// targetPatience is how long a start holds up a target, if no other service waits for etcd.
const targetPatience = 30 * time.Second

// holdsBootTooLong decides from the units that wait for the start. A service among them would start without etcd, so
// it gets as long as a unit with Restart=on-failure would give it: one --timeout.
func holdsBootTooLong(waiting []string, waited, timeout time.Duration) bool {
	isTarget := func(unit string) bool { return strings.HasSuffix(unit, ".target") }
	isOtherService := func(unit string) bool { return !isTarget(unit) && !strings.HasPrefix(unit, "elastic-etcd") }

	if !slices.ContainsFunc(waiting, isOtherService) {
		timeout = min(timeout, targetPatience)
	}
	return slices.ContainsFunc(waiting, isTarget) && waited >= timeout
}

// ReleaseBoot lets the boot go on without etcd, if this process has retried for long. The start goes on too.
func (c *Command) ReleaseBoot(ctx context.Context, waited, timeout time.Duration) {
	if c.runner == "" || waited < min(timeout, targetPatience) {
		return
	}

	m, err := generator.Connect(ctx)
	if err != nil { // the next attempt reports that
		return
	}
	defer m.Close()

	waiting, err := m.WaitingFor(ctx, c.Unit.Unit, c.runner)
	if holdsBootTooLong(waiting, waited, timeout) {
		c.Log.Infof("the boot goes on without %s, which keeps trying", c.Unit.Unit)
		err = cmp.Or(err, m.RequeueStart(ctx, c.Unit.Unit, c.runner))
	}
	if err != nil && ctx.Err() == nil {
		c.warnf("the boot may wait for %s: %v", c.Unit.Unit, err)
	}
}
