package tokenstate

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/joiner"
)

// tokenTimeout is how long a report waits for a slow discovery service.
const tokenTimeout = 3 * time.Second

// FindProblem returns what keeps a new host from joining with this host's token, or nil. An observation on a member
// does not wait for a slow discovery service, so an error in o proves nothing, and FindProblem asks
// again. It returns shortly before ctx expires, so that a service that hangs is reported too.
func FindProblem(ctx context.Context, token discovery.Source, p joiner.Policy, o joiner.Observation) *joiner.TokenProblem {
	problem := joiner.TokenProblemOf(p, o)
	if o.Discovery.Error == "" || o.Discovery.Listed() || !o.Disk.Running {
		return problem
	}
	timeout := tokenTimeout
	if deadline, limited := ctx.Deadline(); limited {
		timeout = min(timeout, time.Until(deadline)*9/10)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	o.Discovery = token.Look(ctx)
	return joiner.TokenProblemOf(p, o)
}
