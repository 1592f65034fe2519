package conduct

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/order"
	"github.com/sttts/elastic-etcd/internal/patroni"
	"github.com/sttts/elastic-etcd/internal/pause"
)

// PatroniSteps are the commands that an old Patroni needs of the operator.
type PatroniSteps struct {
	Pause  []string `json:"pause"`  // before the order can go on
	Resume []string `json:"resume"` // afterwards
}

const (
	ignorePatroni = "--ignore-patroni"
	guardAttempts = 3 // a read fails if its member has just lost the leadership
)

// Guard refuses a task whose restarts may cost a cluster of Patroni its primary. Carry calls it before each turn,
// and in a dry run. Unless the task has IfChanged, it also does so before it waits for the hosts.
func (s *Session) Guard(ctx context.Context, t order.Task) error {
	if s.IgnorePatroni || t.Verb == order.Prefer {
		return nil
	}
	v, err := s.checkPatroni(ctx, s.status.Cluster, t.Verb == order.Upgrade)
	for attempt := 1; err != nil && attempt < guardAttempts; attempt++ {
		pause.For(ctx, time.Second)
		_, _ = s.observe(ctx) // finds the leader anew; the next read reports a failure
		v, err = s.checkPatroni(ctx, s.status.Cluster, t.Verb == order.Upgrade)
	}
	if err != nil {
		return exit.NotNow(fmt.Errorf("%w; what to do: run this command again, or with %s", err, ignorePatroni))
	}
	// A node that loses its lease has no key, so the session remembers whom it has seen.
	for _, c := range slices.Concat(v.Paused, v.Exposed) {
		if !slices.ContainsFunc(s.oldPatronis, func(seen patroni.Cluster) bool { return seen.Dir == c.Dir }) {
			s.oldPatronis = append(s.oldPatronis, c)
		}
	}
	file := patroni.LocalConfigFile()
	if len(s.oldPatronis) > 0 {
		s.result.Patroni = &PatroniSteps{Pause: append([]string{}, file.Pause(v.Exposed)...), Resume: file.Resume(s.oldPatronis)}
	}
	s.exposed = len(v.Exposed) > 0
	if !s.exposed {
		return nil
	}
	return exit.Refused(fmt.Errorf("%s; what to do: %s; then run this command again, or take the risk with %s. Afterwards, %s",
		patroni.Harm(v.Exposed), file.HowToPause(v.Exposed), ignorePatroni, file.HowToResume(s.oldPatronis)))
}

// remindOfPatroni says how to end a pause that the session has relied on.
func (s *Session) remindOfPatroni() {
	if len(s.oldPatronis) > 0 && !s.exposed && !s.DryRun {
		s.log.Warn("Patroni is paused, and does not fail over. When no member is restarting, " + patroni.LocalConfigFile().HowToResume(s.oldPatronis))
	}
}
