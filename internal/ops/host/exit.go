package host

import (
	"errors"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// StatusExit returns the error, including the exit code, that a command should return for this status. If this host's
// cluster is accessible and has a quorum, it returns the result of withQuorum.
func StatusExit(p joiner.Policy, o joiner.Observation, s joiner.Status, withQuorum func(joiner.Status) error) error {
	copied := joiner.CopiedData(p, o)
	switch denial, denied := joiner.ShutOut(p, o); {
	case copied != nil:
		return DeniedExit(*copied)
	case denied:
		return DeniedExit(denial)
	case !s.Quorum:
		why := joiner.WhyNot(p, o)
		return exit.With(why.Exit, errors.New(logging.WithHint(why.Text, hintWithoutQuorum(p, o, s, why)))).WithHintFlags(why.HintFlags())
	case s.Data == joiner.OwnForeign:
		why := joiner.ForeignData(p, o, s.Cluster)
		return exit.Refused(errors.New(logging.WithHint(why.Text, why.Hint)))
	}
	return withQuorum(s)
}

// DeniedExit returns the error, including the exit code, for a command that was denied access to the cluster.
func DeniedExit(denial joiner.Plan) error {
	text := logging.WithHint(fmt.Sprintf("%s (%s)", denial.Text, denial.Reason), denial.Hint)
	return exit.With(denial.Exit, errors.New(text)).WithHintFlags(denial.HintFlags())
}

// ExitUnlessDone returns an error unless the plan's step is StepDone. A plan that is still waiting results in exit
// status 75.
func ExitUnlessDone(plan joiner.Plan) error {
	if plan.Step == joiner.StepDone {
		return nil
	}
	plan.Exit = max(plan.Exit, joiner.ExitNotNow)
	return DeniedExit(plan)
}

// ExitIfFragile returns the result of the status command: an error if the cluster would lose its quorum when one more
// voter fails.
func ExitIfFragile(s joiner.Status) error {
	if s.Tolerance < 1 {
		return exit.Silently(exit.CodeFragile)
	}
	return nil
}

// ExitUnlessCanStop returns the result of status --can-stop: an error unless this host's etcd can
// be stopped safely.
func ExitUnlessCanStop(s joiner.Status) error {
	if may, why := s.CanStop(); !may {
		return exit.With(exit.CodeFragile, fmt.Errorf("this host's etcd may not stop now: %s", why)).WithHintFlags(s.CanStopFlags())
	}
	return nil
}
