package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// tryTimeout bounds one attempt of a wait, because a frozen etcd never answers.
const tryTimeout = 3 * time.Second

// WaitFor calls check until it returns nil. If that takes too long, the test fails with
// the last error.
func (l *Lab) WaitFor(what string, check func(ctx context.Context) error) {
	l.t.Helper()
	l.WaitForWithin(patience, what, check)
}

// WaitForWithin is WaitFor with another timeout.
func (l *Lab) WaitForWithin(timeout time.Duration, what string, check func(ctx context.Context) error) {
	l.t.Helper()
	if err := TryWaitFor(timeout, what, check); err != nil {
		l.t.Fatalf("%v", err)
	}
}

// TryWaitFor is like WaitForWithin, but returns an error and can be called from any goroutine. It pauses four
// times as long as a check takes, up to a second, to leave processor time to the etcd servers.
func TryWaitFor(timeout time.Duration, what string, check func(ctx context.Context) error) error {
	for end := time.Now().Add(timeout); ; {
		start := time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), min(tryTimeout, timeout))
		err := check(ctx)
		cancel()
		if err == nil {
			return nil
		}
		if _, ok := errors.AsType[hopelessError](err); ok {
			return fmt.Errorf("wait for %s: %w", what, err)
		}
		if time.Now().After(end) {
			return fmt.Errorf("wait for %s: timeout after %v: %w", what, timeout, err)
		}
		time.Sleep(min(max(pollEvery, 4*time.Since(start)), time.Second))
	}
}

// giveUp marks an error of a check as final, so that the wait ends.
func giveUp(err error) error { return hopelessError{err} }

type hopelessError struct{ error }

func (e hopelessError) Unwrap() error { return e.error }

// WaitHealthy waits until the cluster has the given number of members, all started, and
// a leader. Each of the hosts must run in this cluster and serve linearizable reads.
func (l *Lab) WaitHealthy(members int, hosts ...*Host) {
	l.t.Helper()
	l.WaitFor(fmt.Sprintf("%d healthy members", members), func(ctx context.Context) error {
		return CheckHealthy(ctx, members, hosts...)
	})
}

// CheckHealthy checks the condition of WaitHealthy once. It queries all hosts concurrently, because on a busy
// machine one attempt is too short to query nine hosts in turn.
func CheckHealthy(ctx context.Context, members int, hosts ...*Host) error {
	lists := make([]Membership, len(hosts))
	errs := make([]error, len(hosts))
	var asked sync.WaitGroup
	for i, h := range hosts {
		asked.Go(func() { lists[i], errs[i] = h.serving(ctx) })
	}

	asked.Wait()
	for i, h := range hosts {
		if errs[i] != nil {
			return errs[i]
		}
		if err := checkSame(h, lists[i], lists[0]); err != nil {
			return err
		}
		if err := checkMembers(h, members, lists[i]); err != nil {
			return err
		}
	}

	return nil
}

// serving returns the membership as a serving member reports it. The error is final if etcd has exited, because nothing
// restarts it.
func (h *Host) serving(ctx context.Context) (Membership, error) {
	if !h.Running() {
		return Membership{}, giveUp(fmt.Errorf("etcd on %s is not running", h.Name))
	}
	return ask(h, func(a api) (Membership, error) {
		if err := checkServing(ctx, a); err != nil {
			return Membership{}, err
		}
		return a.membership(ctx)
	})
}

func checkServing(ctx context.Context, a api) error {
	status, err := a.status(ctx)
	if err != nil {
		return err
	}
	if status.Leader == 0 {
		return errors.New("the member has no leader")
	}
	if status.Learner {
		return errors.New("the member is a learner")
	}
	_, _, err = a.get(ctx, "elastic-etcd-health")
	return err
}

func checkSame(h *Host, list, first Membership) error {
	if list.ClusterID != first.ClusterID {
		return fmt.Errorf("%s is in cluster %x, not %x", h.Name, list.ClusterID, first.ClusterID)
	}
	return nil
}

func checkMembers(h *Host, members int, list Membership) error {
	if len(list.Members) != members {
		return fmt.Errorf("%s lists %d members, not %d", h.Name, len(list.Members), members)
	}

	for _, m := range list.Members {
		if len(m.ClientURLs) == 0 {
			return fmt.Errorf("%s lists member %x, which is not started", h.Name, m.ID)
		}
	}

	_, listed := list.Of(h)
	if !listed {
		return fmt.Errorf("%s is not in its own member list", h.Name)
	}

	return nil
}

// WaitMembers waits until the member list that the host serves satisfies wanted.
func (h *Host) WaitMembers(what string, wanted func(Membership) bool) Membership {
	h.lab.t.Helper()
	var list Membership
	h.lab.WaitFor(what, func(ctx context.Context) (err error) {
		list, err = h.TryMembership(ctx)
		if err == nil && !wanted(list) {
			err = fmt.Errorf("%s lists %v", h.Name, list.Members)
		}
		return err
	})
	return list
}

// WaitLeader waits until all hosts agree on a leader among them.
func (l *Lab) WaitLeader(hosts ...*Host) *Host {
	l.t.Helper()
	var leader *Host
	l.WaitFor("a leader", func(ctx context.Context) (err error) {
		leader, err = findLeader(ctx, hosts)
		return err
	})
	return leader
}

func findLeader(ctx context.Context, hosts []*Host) (*Host, error) {
	var leader *Host
	var id uint64
	for _, h := range hosts {
		status, err := h.TryStatus(ctx)
		if err != nil {
			return nil, err
		}
		if id != 0 && status.Leader != id {
			return nil, fmt.Errorf("leaders differ: %x, but %x according to %s", id, status.Leader, h.Name)
		}
		if id = status.Leader; status.MemberID == id {
			leader = h
		}
	}

	if leader == nil {
		return nil, fmt.Errorf("leader %x is not one of the hosts", id)
	}

	return leader, nil
}

// WaitNoLeader waits until the host's etcd answers and reports no leader, because the
// quorum is lost.
func (h *Host) WaitNoLeader() {
	h.lab.t.Helper()
	h.lab.WaitFor(h.Name+" to have no leader", func(ctx context.Context) error {
		status, err := h.TryStatus(ctx)
		if err == nil && status.Leader != 0 {
			err = fmt.Errorf("the leader is %x", status.Leader)
		}
		return err
	})
}
