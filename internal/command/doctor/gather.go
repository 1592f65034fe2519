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

// doctor promises an answer within five seconds. An observation takes two if a member is silent.
const (
	// lookAgainFor is how long a further observation may last, in the hope that an election ends.
	lookAgainFor = 3500 * time.Millisecond
	readFor      = 4400 * time.Millisecond
	// leastToRead is left for the reads after a slow observation. With no time, a sound etcd would seem to hang.
	leastToRead = 800 * time.Millisecond
	// grace lets a read return what it has after its deadline.
	grace = 200 * time.Millisecond
)

// Gather reads the facts of the cluster, and changes nothing. The caller adds Since, Until and Host.
func Gather(ctx context.Context, h *host.Host, t *etcdunit.Target) (Facts, joiner.Observation, error) {
	began := time.Now()
	o, err := observe(ctx, h.Settings.Policy, began.Add(lookAgainFor), h.Observe)
	if err != nil {
		return Facts{}, o, err
	}
	ctx, cancel := context.WithTimeout(ctx, max(readFor-time.Since(began), leastToRead))
	defer cancel()
	past := make(chan healthlog.Recollection, 1)
	go func() { past <- h.Recall(ctx, o) }()
	f := Facts{Disk: o.Disk, Present: risk.Gather(ctx, h, t, o)}
	deadline, _ := ctx.Deadline()
	select {
	case f.Past = <-past:
	case <-time.After(max(time.Until(deadline), 0) + grace): // no context ends a read from a stalled disk
		late := errors.New("it took too long")
		f.Past = healthlog.Recollection{OwnErr: late, ListErr: late}
	}
	f.Now = time.Now()
	return f, o, nil
}

// observe makes one observation, and one more if that has found enough voters for a quorum, but no quorum.
func observe(ctx context.Context, p joiner.Policy, until time.Time, look func(context.Context) (joiner.Observation, error)) (joiner.Observation, error) {
	o, err := look(ctx)
	s, _ := joiner.StatusOf(p, o)
	if mayElect := !s.Quorum && s.Healthy > s.Voters/2; err != nil || !mayElect {
		return o, err
	}
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	sleep.For(ctx, host.RetryPause)
	if ctx.Err() != nil {
		return o, nil
	}
	again, err := look(ctx)
	if s, _ := joiner.StatusOf(p, again); err != nil || !s.Quorum {
		return o, nil
	}
	return again, nil
}
