package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/logging"
	"github.com/sttts/elastic-etcd/internal/pause"
	"github.com/sttts/elastic-etcd/joiner"
)

// StatusExit returns the exit of the command. ends decides if the cluster of this host
// has a quorum.
func StatusExit(p joiner.Policy, o joiner.Observation, s joiner.Status, ends func(joiner.Status) error) error {
	switch denial, denied := joiner.ShutOut(p, o); {
	case denied:
		return DeniedExit(denial)
	case !s.Quorum:
		why := joiner.WhyNot(p, o)
		return exit.With(why.Exit, errors.New(logging.WithHint(why.Text, why.Hint))).WithHintFlags(why.HintFlags())
	case s.Data == joiner.OwnForeign:
		return exit.Refused(fmt.Errorf("the data dir belongs to cluster %s, of which no member was found, not to cluster %s", o.Disk.ClusterID, s.Cluster.ID))
	}
	return ends(s)
}

// DeniedExit returns the exit of a command that its cluster denies access.
func DeniedExit(denial joiner.Plan) error {
	text := logging.WithHint(fmt.Sprintf("%s (%s)", denial.Text, denial.Reason), denial.Hint)
	return exit.With(denial.Exit, errors.New(text)).WithHintFlags(denial.HintFlags())
}

// KnownStatus returns no status if this host is shut out: the members that it cannot ask would
// count as down.
func KnownStatus(p joiner.Policy, o joiner.Observation, s joiner.Status) joiner.Status {
	if _, denied := joiner.ShutOut(p, o); denied {
		return joiner.Status{CertificateEnds: s.CertificateEnds}
	}
	return s
}

// ExitIfFragile returns the exit of status: an error if no voter may fail.
func ExitIfFragile(s joiner.Status) error {
	if s.Tolerance < 1 {
		return exit.Silently(exit.CodeFragile)
	}
	return nil
}

// ExitUnlessCanStop returns the exit of status --can-stop.
func ExitUnlessCanStop(s joiner.Status) error {
	if may, why := s.CanStop(); !may {
		return exit.With(exit.CodeFragile, fmt.Errorf("this host's etcd may not stop now: %s", why)).WithHintFlags(s.CanStopFlags())
	}
	return nil
}

const (
	// watchTime bounds the repeated looks. It is enough to see whether a log moves, or
	// the end of an election.
	watchTime  = 3 * time.Second
	RetryPause = 500 * time.Millisecond
)

// AwaitStatus looks until the status is clear, or watchTime is over.
func AwaitStatus(ctx context.Context, p joiner.Policy, observe func(context.Context) (joiner.Observation, error)) (s joiner.Status, o joiner.Observation, err error) {
	end := time.Now().Add(watchTime)
	for looks := 1; ; looks++ {
		if o, err = observe(ctx); err != nil {
			return s, o, err
		}
		s, _ = joiner.StatusOf(p, o)
		over := looks > 1 && time.Now().After(end) // one look cannot show whether a log moves
		if s.Clear() || WaitingCannotHelp(p, o, s) || over || !pause.For(ctx, RetryPause) {
			return s, o, nil
		}
	}
}

// WaitingCannotHelp reports whether waiting cannot help, as when the cluster denies this host
// access.
func WaitingCannotHelp(p joiner.Policy, o joiner.Observation, s joiner.Status) bool {
	denial, denied := joiner.ShutOut(p, o)
	return denied && denial.Final() || !s.Quorum && joiner.WhyNot(p, o).Exit != joiner.ExitNotNow
}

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

// Watch shows the status again and again until ctx ends, and returns how status would
// have ended with the last complete look.
func Watch(ctx context.Context, p joiner.Policy, observe func(context.Context) (joiner.Observation, error), ends func(joiner.Status) error, show func(joiner.Status, error) error) error {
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
		last = StatusExit(p, o, s, ends)
		if denial, denied := joiner.ShutOut(p, o); denied && first && denial.Final() {
			return last // later, the file of a changed password may follow
		}
		if err := show(KnownStatus(p, o, s), last); err != nil {
			return exit.Unexpected(fmt.Errorf("write the status: %w", err))
		}
		if exit.Code(last) == joiner.ExitNotConfigured || !pause.For(ctx, pauseAfter(s)) {
			return last
		}
	}
}

// CheckUpgrade decides whether the etcd version of the settings may run on this host now.
func (w *Host) CheckUpgrade(ctx context.Context) (joiner.Plan, error) {
	_, o, err := AwaitStatus(ctx, w.Settings.Policy, w.Observe)
	if err != nil {
		return joiner.Plan{}, exit.Refused(err)
	}
	if slices.ContainsFunc(o.Clusters, o.LeavesV2) {
		o.Disk.V2 = w.ownV2(o.Disk)
		w.askV2(ctx, &o)
	}
	return joiner.DecideUpgrade(w.Settings.Policy, o), nil
}
