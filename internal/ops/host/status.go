package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// KnownStatus normally returns s. If this host is denied access, it returns a status without members, because otherwise
// the members that this host cannot query would be shown as down.
func KnownStatus(p joiner.Policy, o joiner.Observation, s joiner.Status) joiner.Status {
	if _, denied := joiner.ShutOut(p, o); denied {
		return joiner.Status{CertificateEnds: s.CertificateEnds}
	}
	return s
}

const (
	// StatusTimeout bounds AwaitStatus. It is long enough to see whether a member's log advances,
	// or for an election to end.
	StatusTimeout = 3 * time.Second
	// RetryPause is the pause between two probes while waiting for a conclusive result.
	RetryPause = 500 * time.Millisecond
)

// ObserveFunc makes a new observation, as Host.Observe does.
type ObserveFunc = func(context.Context) (joiner.Status, joiner.Observation, error)

// AwaitStatus observes the cluster repeatedly until its status is conclusive, for a few seconds at
// most. It returns the last status and the observation behind it.
func AwaitStatus(ctx context.Context, p joiner.Policy, observe ObserveFunc) (s joiner.Status, o joiner.Observation, err error) {
	end := time.Now().Add(StatusTimeout)
	for round := 1; ; round++ {
		last := s
		if s, o, err = observe(ctx); err != nil {
			return last, o, exit.Refused(err)
		}
		needsComparison := s.Quorum && round == 1 // one probe cannot show whether a log advances
		over := !needsComparison && time.Now().After(end)
		if s.Clear() || WaitingCannotHelp(p, o, s) || over {
			return s, o, nil
		}
		sleep.For(ctx, RetryPause)
		if ctx.Err() != nil {
			return s, o, nil
		}
	}
}

// WaitingCannotHelp reports whether the status will not improve by itself, as when the cluster
// denies this host access.
func WaitingCannotHelp(p joiner.Policy, o joiner.Observation, s joiner.Status) bool {
	denial, denied := joiner.ShutOut(p, o)
	if denied && denial.Final() {
		return true
	}
	return !s.Quorum && joiner.WhyNot(p, o).Exit != joiner.ExitNotNow
}

// RequireQuorum returns an error unless this host's cluster is accessible and has a quorum. The parameter s is the status
// of the observation.
func RequireQuorum(p joiner.Policy, o joiner.Observation, s joiner.Status) error {
	if why, isBlocked := joiner.WhyNoStatus(p, o, s); isBlocked {
		return exit.OfPlan(why)
	}
	return nil
}

// AwaitQuorum is AwaitStatus followed by RequireQuorum.
func AwaitQuorum(ctx context.Context, p joiner.Policy, observe ObserveFunc) (joiner.Status, error) {
	s, o, err := AwaitStatus(ctx, p, observe)
	if err != nil {
		return s, err
	}
	return s, RequireQuorum(p, o, s)
}

// AwaitQuorumAsRoot is like AwaitQuorum, for a command that needs the role root. The parameter what describes the action,
// for the message.
func AwaitQuorumAsRoot(ctx context.Context, p joiner.Policy, observe ObserveFunc, what string) (joiner.Status, joiner.Observation, error) {
	s, o, err := AwaitStatus(ctx, p, observe)
	if err != nil {
		return s, o, err
	}
	if denial, denied := joiner.NotRoot(p, o, what); denied {
		return s, o, exit.OfPlanWithReason(denial)
	}
	return s, o, RequireQuorum(p, o, s)
}

// ExitIfFragile returns the result of the status command: an error if the cluster would lose its quorum when one more
// voter fails, or if the data of its members differs.
func ExitIfFragile(s joiner.Status) error {
	if s.Tolerance < 1 || len(s.Divergence.Differing) > 0 {
		return exit.Silently(exit.CodeFragile)
	}
	return nil
}

// ExitUnlessCanStop returns the result of status --can-stop: an error unless this host's etcd can
// be stopped safely.
func ExitUnlessCanStop(s joiner.Status) error {
	if may, why := s.CanStop(); !may {
		return &exit.Error{Code: exit.CodeFragile, Err: fmt.Errorf("this host's etcd may not stop now: %s", why), MessageFlags: s.CanStopFlags()}
	}
	return nil
}

// The pauses between two probes of status --watch. They are long because each probe appends one
// empty entry per member to the Raft log. They stay below 15 s because probes further apart do
// not count as evidence that a member is dead.
const (
	busyPause = 5 * time.Second
	idlePause = 10 * time.Second // all members are healthy voters, and no change is under way
)

func pauseAfter(s joiner.Status) time.Duration {
	if s.Quorum && s.Healthy == len(s.Cluster.Members) && s.Cluster.Lock == nil {
		return idlePause
	}
	return busyPause
}

// Watch calls show with the current status repeatedly, until ctx is done. It returns the result of RequireQuorum
// for the last complete observation, or else that of the function withQuorum.
func Watch(ctx context.Context, p joiner.Policy, observe ObserveFunc, withQuorum func(joiner.Status) error, show func(joiner.Status, error) error) error {
	var last error = exit.NotNow(errors.New("interrupted before the first observation was complete"))
	for first := true; ; first = false {
		s, o, err := observe(ctx)
		if ctx.Err() != nil {
			return last // an interrupted probe would show no quorum
		}
		if err != nil {
			return exit.Refused(err)
		}
		last = cmp.Or(RequireQuorum(p, o, s), withQuorum(s))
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

// HealthSampleFunc reads the metrics of a member, as Probes.HealthSample does.
type HealthSampleFunc = func(context.Context, joiner.Member) (etcdapi.HealthSample, error)

// Clocks returns how far the clocks of the other members that answer are ahead of this host's.
func Clocks(ctx context.Context, vitals HealthSampleFunc, s joiner.Status) map[joiner.ID]time.Duration {
	ahead := map[joiner.ID]time.Duration{}
	for _, m := range s.Cluster.Members {
		if m.ID == s.Self || m.Health.Reached == "" {
			continue
		}
		if v, err := vitals(ctx, m); err == nil {
			ahead[m.ID] = v.ClockAhead
		}
	}
	return ahead
}
