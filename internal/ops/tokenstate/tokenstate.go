// Package tokenstate writes a member's heartbeat to the bucket of its discovery token, and explains what is wrong with
// a token or its cluster.
//
// A token in a bucket consists of two objects: the registrations of the hosts, and a heartbeat, which running members
// rewrite about once a minute. A recent heartbeat shows that the cluster runs, even to a machine that cannot reach it.
package tokenstate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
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
	inBucket, isBucket := token.(*tokenstore.Source)
	seesClusterFromOutside := o.Disk.MemberID == 0 && len(o.Clusters) > 0 && o.Discovery.Error == ""
	if isBucket && seesClusterFromOutside {
		return expiredHeartbeat(ctx, inBucket)
	}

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

// expiredHeartbeat finds out whether the members of a running cluster have stopped writing to the bucket. That this machine
// can use the bucket proves nothing, because the hosts have other keys and another network path.
func expiredHeartbeat(ctx context.Context, token *tokenstore.Source) *joiner.TokenProblem {
	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	beat, err := token.Heartbeat(ctx)
	if err != nil || beat.Stopped || beat.Age < buckettoken.HeartbeatTTL {
		return nil
	}
	return &joiner.TokenProblem{
		Kind: joiner.TokenUnreachable,
		Text: fmt.Sprintf("the members have written no heartbeat to the bucket for %s, so uploads and new hosts may fail too", beat.Age.Round(time.Second)),
		Hint: "check the hosts' keys, their permissions and their network path to the bucket, and that elastic-etcd-maintain.timer runs",
	}
}

// ExplainAbsence adds to the result of host.RequireQuorum what the token's bucket says about a cluster of which no member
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

	return exit.NotNow(errors.New(text)).WithHint(hint)
}
