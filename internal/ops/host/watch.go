package host

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// The pauses between two probes of status --watch. They are long because each probe appends one
// empty entry per member to the Raft log. They stay below 15 s because probes further apart do
// not count as evidence that a member is dead.
const (
	busyPause = 5 * time.Second
	idlePause = 10 * time.Second // all members are healthy voters, and no change is under way
)

func pauseAfter(s joiner.Status) time.Duration {
	if s.Quorum && s.Healthy == len(s.Cluster.Members) && s.Cluster.Intent == nil {
		return idlePause
	}
	return busyPause
}

// Watch calls show with the current status repeatedly, until ctx is done. It returns what StatusExit returned for the
// last complete observation.
func Watch(ctx context.Context, p joiner.Policy, observe func(context.Context) (joiner.Observation, error), withQuorum func(joiner.Status) error, show func(joiner.Status, error) error) error {
	var last error = exit.NotNow(errors.New("interrupted before the first observation was complete"))
	for first := true; ; first = false {
		o, err := observe(ctx)
		if ctx.Err() != nil {
			return last // an interrupted probe would show no quorum
		}
		if err != nil {
			return exit.Refused(err)
		}
		s, _ := joiner.StatusOf(p, o)
		last = StatusExit(p, o, s, withQuorum)
		if denial, denied := joiner.ShutOut(p, o); denied && first && denial.Final() {
			return last // only the first time: a later denial may mean that the password changed before its file did
		}
		if err := show(KnownStatus(p, o, s), last); err != nil {
			return exit.Unexpected(fmt.Errorf("write the status: %w", err))
		}
		if exit.Code(last) == joiner.ExitNotConfigured {
			return last
		}
		sleep.For(ctx, pauseAfter(s))
		if ctx.Err() != nil {
			return last
		}
	}
}
