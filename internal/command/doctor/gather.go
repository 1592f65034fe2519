package doctor

import (
	"context"
	"errors"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/state/healthlog"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// doctor promises to finish within five seconds. One observation of the cluster takes two seconds if a member is
// unreachable.
const (
	// The cluster is observed once or twice (see observe), and then the history and the risks are read. observeBudget
	// limits the observations, and readBudget limits the observations and the reads together. Both are measured from
	// the start of Gather.
	observeBudget = 3500 * time.Millisecond
	readBudget    = 4400 * time.Millisecond
	// minReadTime is granted to the reads even after a slow observation. Otherwise they would time out immediately, and
	// a healthy etcd would appear to hang.
	minReadTime = 800 * time.Millisecond
	// readGrace gives a read that has hit its deadline the time to return a partial result.
	readGrace = 200 * time.Millisecond
)

// Gather reads the history and the current state of the cluster. It changes nothing. The caller must fill in Since,
// Until and Host.
func Gather(ctx context.Context, h *host.Host, t *etcdunit.Target) (Facts, joiner.Observation, error) {
	began := time.Now()
	o, err := observe(ctx, h.Settings.Policy, began.Add(observeBudget), h.Observe)
	if err != nil {
		return Facts{}, o, err
	}
	ctx, cancel := context.WithTimeout(ctx, max(readBudget-time.Since(began), minReadTime))
	defer cancel()
	past := make(chan healthlog.History, 1)
	go func() { past <- h.Health().Read(ctx, o) }()
	f := Facts{Disk: o.Disk, Present: risk.Gather(ctx, h, t, o)}
	deadline, _ := ctx.Deadline()
	select {
	case f.Past = <-past:
	case <-time.After(max(time.Until(deadline), 0) + readGrace): // a context cannot interrupt a read from a stalled disk
		late := errors.New("the read timed out")
		f.Past = healthlog.History{OwnErr: late, ListErr: late}
	}
	f.Now = time.Now()
	return f, o, nil
}

// observe observes the cluster. If enough voters answer but they have no quorum, an election may be in progress, so it
// tries once more. It returns the second observation only if that one has a quorum.
func observe(ctx context.Context, p joiner.Policy, until time.Time, observeOnce func(context.Context) (joiner.Observation, error)) (joiner.Observation, error) {
	o, err := observeOnce(ctx)
	s, _ := joiner.StatusOf(p, o)
	mayBeElecting := !s.Quorum && s.Healthy > s.Voters/2
	if err != nil || !mayBeElecting {
		return o, err
	}
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	sleep.For(ctx, host.RetryPause)
	if ctx.Err() != nil {
		return o, nil
	}
	again, err := observeOnce(ctx)
	if s, _ := joiner.StatusOf(p, again); err != nil || !s.Quorum {
		return o, nil
	}
	return again, nil
}
