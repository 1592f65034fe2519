// Package tokenstate writes a member's heartbeat to the bucket of its discovery token, and explains what is wrong with
// a token or its cluster.
package tokenstate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// beatTimeout limits the time that a member spends on a bucket that hangs.
const beatTimeout = 10 * time.Second

// WriteHeartbeat records in the bucket of the token that this host's member is running, and repairs the token if
// necessary. It returns the names of the repaired objects. If token is nil or no member runs, it does nothing.
//
// With b.Stops it records that the member stops, so that a restore need not wait for the heartbeat to expire. The
// observation must then be from a time when the member was running.
func WriteHeartbeat(ctx context.Context, token *tokenstore.Source, o joiner.Observation, b tokenstore.Beat) (repaired []string, err error) {
	member, runs := o.RunningMember()
	if token == nil || !runs {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, beatTimeout)
	defer cancel()
	b.Member = member
	return token.Beat(ctx, b)
}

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

// ExplainAbsence adds to the result of host.StatusExit what the token's bucket says about a cluster of which no member
// answers: that it has not been bootstrapped, is unreachable from here, or is down.
func ExplainAbsence(ctx context.Context, token *tokenstore.Source, p joiner.Policy, o joiner.Observation, result error) error {
	noMemberAnswers := len(o.Clusters)+len(o.Views) == 0 && exit.Code(result) == joiner.ExitNotNow
	lacksSecret := slices.ContainsFunc(o.Failures, func(f joiner.Failure) bool { return f.Secret != "" }) // the result explains that
	if token == nil || !noMemberAnswers || lacksSecret {
		return result
	}
	why := joiner.WhyNot(p, o)
	if why.Reason != joiner.ClusterUnreachable {
		return result
	}
	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	state, err := token.Read(ctx)
	text, hint := state.ExplainAbsence()
	if err != nil || text == "" {
		return result
	}
	if state.Phase() != buckettoken.Registering && o.Contacts > 0 {
		text = fmt.Sprintf("%s; %s", text, why.Text)
	}
	return exit.NotNow(errors.New(logging.WithHint(text, hint)))
}
