package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/joiner"
)

// The pauses between two looks of status --watch. Each look writes one empty entry for
// each member to the log of the cluster. Evidence that a member is dead needs looks that are
// less than 15 s apart.
const (
	busyPause = 5 * time.Second
	calmPause = 10 * time.Second // all members are healthy voters, and none changes
)

func pauseAfter(s joiner.Status) time.Duration {
	if s.Quorum && s.Healthy == len(s.Cluster.Members) && s.Cluster.Intent == nil {
		return calmPause
	}
	return busyPause
}

// watch shows the status again and again until ctx ends, and returns how status would
// have ended with the last complete look.
func watch(ctx context.Context, p joiner.Policy, observe func(context.Context) (joiner.Observation, error), ends func(joiner.Status) error, show func(joiner.Status, error) error) error {
	var last error = exit.NotNow(errors.New("interrupted before the first look was complete"))
	for first := true; ; first = false {
		o, err := observe(ctx)
		if ctx.Err() != nil {
			return last // an interrupted look would show no quorum
		}
		if err != nil {
			return exit.Refused(err)
		}
		s, _ := joiner.StatusOf(p, o)
		last = statusEnd(p, o, s, ends)
		if denial, denied := joiner.ShutOut(p, o); denied && first && denial.Final() {
			return last // later, the file of a changed password may follow
		}
		if err := show(knownStatus(p, o, s), last); err != nil {
			return exit.Unexpected(fmt.Errorf("write the status: %w", err))
		}
		if exit.Code(last) == joiner.ExitNotConfigured || !pause.For(ctx, pauseAfter(s)) {
			return last
		}
	}
}
