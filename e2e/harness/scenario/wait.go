package scenario

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// WaitLogged waits until the log of the host's etcd contains a text.
func WaitLogged(lab *cluster.Lab, h *cluster.Host, text string) {
	lab.WaitFor(fmt.Sprintf("%q in the log of %s", text, h.Name), func(context.Context) error {
		if !strings.Contains(h.Log(), text) {
			return fmt.Errorf("not logged yet")
		}
		return nil
	})
}

// WaitRegistered waits until at least n hosts have registered with the token.
func (s *Scenario) WaitRegistered(n int) {
	s.Helper()
	s.Lab.WaitFor(fmt.Sprintf("%d registrations", n), func(ctx context.Context) error {
		body, err := HTTPGet(ctx, s.Token)
		if err == nil && strings.Count(body, `"value"`) < n {
			err = fmt.Errorf("registered so far: %s", body)
		}
		return err
	})
}

// WaitInactive waits until etcd counts the frozen member as inactive.
func (s *Scenario) WaitInactive(h, frozen *cluster.Host) {
	s.Helper()
	m, _ := h.Membership().Of(frozen)
	active := fmt.Sprintf("Remote=%q} 0", fmt.Sprintf("%x", m.ID))
	s.Lab.WaitFor("etcd to notice the frozen member", func(ctx context.Context) error {
		metrics, err := HTTPGet(ctx, h.ClientURL()+"/metrics")
		if err == nil && !strings.Contains(metrics, active) {
			err = fmt.Errorf("the metrics do not contain %s", active)
		}
		return err
	})
}

// Logged returns a check that succeeds when a run has logged a text.
func Logged(run *cluster.Running, text string) func(context.Context) error {
	return func(context.Context) error {
		if !strings.Contains(run.Log(), text) {
			return fmt.Errorf("%q is not in the log yet", text)
		}
		return nil
	}
}

// Start starts elastic-etcd for a host. If it succeeds, it prints the flags for etcd.
func (s *Scenario) Start(h *cluster.Host, more ...string) *cluster.Running {
	s.Helper()
	return h.ElasticStart(append([]string{"-o=flags"}, s.Flags(h, more...)...)...)
}

// FirstToExit waits until one of the runs has exited, and returns its index.
func (s *Scenario) FirstToExit(runs []*cluster.Running) (first int) {
	s.Helper()
	s.Lab.WaitFor("one of the runs to end", func(context.Context) error {
		first = slices.IndexFunc(runs, func(r *cluster.Running) bool { return !r.Running() })
		if first < 0 {
			return errors.New("all are running")
		}
		return nil
	})
	return first
}

// RetryWhileUnsure repeats a read-only command while unsure reports true, and returns the last result.
// elastic-etcd gives each member two seconds to answer, which a busy machine can exceed.
func (s *Scenario) RetryWhileUnsure(run func() cluster.Result, unsure func(cluster.Result) bool) (r cluster.Result) {
	s.Helper()
	s.Lab.WaitFor("a run that the members answer in time", func(context.Context) error {
		if r = run(); unsure(r) {
			return errors.New(r.String())
		}
		return nil
	})
	return r
}

// WantWait checks that a run waits for this reason, and then stops it.
func (s *Scenario) WantWait(run *cluster.Running, reason string) cluster.Result {
	s.Helper()
	s.AwaitReason(run, reason)
	_ = syscall.Kill(run.Pid(), syscall.SIGTERM) // the run may have exited
	r := run.Wait()
	s.Want(r, 75, reason)
	return r
}

// AwaitReason waits until a run logs this reason or exits. It reports whether the run is still running.
func (s *Scenario) AwaitReason(run *cluster.Running, reason string) bool {
	s.Helper()
	says := Logged(run, "reason="+reason+" ")
	s.Lab.WaitFor("a run to wait: "+reason, func(ctx context.Context) error {
		if !run.Running() {
			return nil
		}
		return says(ctx)
	})
	return run.Running()
}
