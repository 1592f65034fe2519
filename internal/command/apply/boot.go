package apply

// A start that retries inside its unit holds up multi-user.target. But what it waits for may come only after that
// target, as the secret that the runcmd of cloud-init fetches.

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/generator"
)

// bootPatience is how long a start holds up the boot, unless --timeout is shorter.
const bootPatience = 30 * time.Second

// ReleaseBoot lets the boot go on without etcd, if this process has retried for long. The start goes on too.
func (c *Command) ReleaseBoot(ctx context.Context, waited, timeout time.Duration) {
	if c.runner == "" || waited < min(timeout, bootPatience) {
		return
	}

	m, err := generator.Connect(ctx)
	if err != nil { // the next attempt reports that
		return
	}
	defer m.Close()

	starting := c.runner
	// At first, the boot is released only if it waits for nothing but the runner. Later it is released in any case,
	// because the other slow unit may be a second hook, which waits for this one.
	if waited >= max(timeout, bootPatience) {
		starting = ""
	}

	switch isReleased, err := m.ReleaseBoot(ctx, starting); {
	case isReleased:
		c.Log.Infof("the boot goes on without %s, which keeps trying", c.Unit.Unit)
	case err != nil && ctx.Err() == nil:
		c.warnf("the boot may wait for %s: %v", c.Unit.Unit, err)
	}
}
