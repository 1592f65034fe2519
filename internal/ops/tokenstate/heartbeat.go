// Package tokenstate writes a member's heartbeat to the bucket of its discovery token, and explains what is wrong with
// a token or its cluster.
package tokenstate

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/joiner"
)

// beatTimeout limits the time that a member spends on a bucket that hangs.
const beatTimeout = 10 * time.Second

// WriteHeartbeat records in the bucket of the token that this host's member is running, and repairs the token if
// necessary. It returns the names of the repaired objects. If token is nil or no member runs, it does nothing.
func WriteHeartbeat(ctx context.Context, token *tokenstore.Source, o joiner.Observation, dryRun bool) (repaired []string, err error) {
	return beat(ctx, token, o, tokenstore.Beat{DryRun: dryRun})
}

// WriteLastHeartbeat is like WriteHeartbeat, but records that the member stops, so that a restore need not wait for the
// heartbeat to expire. The observation must be from a time when the member was running.
func WriteLastHeartbeat(ctx context.Context, token *tokenstore.Source, o joiner.Observation) error {
	_, err := beat(ctx, token, o, tokenstore.Beat{Stops: true})
	return err
}

func beat(ctx context.Context, token *tokenstore.Source, o joiner.Observation, b tokenstore.Beat) (repaired []string, err error) {
	member, runs := o.RunningMember()
	if token == nil || !runs {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, beatTimeout)
	defer cancel()
	b.Member = member
	return token.Beat(ctx, b)
}
