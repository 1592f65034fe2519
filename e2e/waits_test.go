package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/e2e/cluster"
)

// logged returns a check that succeeds when a run has logged a text.
func logged(run *cluster.Running, text string) func(context.Context) error {
	return func(context.Context) error {
		if !strings.Contains(run.Log(), text) {
			return fmt.Errorf("%q is not in the log yet", text)
		}
		return nil
	}
}

// start starts elastic-etcd on a host.
func (s *site) start(h *cluster.Host, more ...string) *cluster.Running {
	s.Helper()
	return h.ElasticStart(append([]string{"-o=flags"}, s.flags(h, more...)...)...)
}

// firstToEnd waits until one of the runs has ended and returns its index.
func (s *site) firstToEnd(runs []*cluster.Running) (first int) {
	s.Helper()
	s.lab.WaitFor("one of the runs to end", func(context.Context) error {
		first = slices.IndexFunc(runs, func(r *cluster.Running) bool { return !r.Running() })
		if first < 0 {
			return errors.New("all are running")
		}
		return nil
	})
	return first
}

// answered repeats a command that changes nothing while its result is unsure, and returns the last
// result. One look gives each member two seconds, which a busy machine may exceed.
func (s *site) answered(run func() cluster.Result, unsure func(cluster.Result) bool) (r cluster.Result) {
	s.Helper()
	s.lab.WaitFor("a run that the members answer in time", func(context.Context) error {
		if r = run(); unsure(r) {
			return errors.New(r.String())
		}
		return nil
	})
	return r
}

// wantWait checks that a run waits for this reason, and then stops it.
func (s *site) wantWait(run *cluster.Running, reason string) cluster.Result {
	s.Helper()
	s.waits(run, reason)
	_ = syscall.Kill(run.Pid(), syscall.SIGTERM) // the run may have ended
	r := run.Wait()
	s.want(r, 75, reason)
	return r
}

// waits waits until a run logs this reason or ends. It reports whether the run is still
// running.
func (s *site) waits(run *cluster.Running, reason string) bool {
	s.Helper()
	says := logged(run, "reason="+reason+" ")
	s.lab.WaitFor("a run to wait: "+reason, func(ctx context.Context) error {
		if !run.Running() {
			return nil
		}
		return says(ctx)
	})
	return run.Running()
}
