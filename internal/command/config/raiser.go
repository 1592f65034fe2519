package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/clusterconfexec"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/clusterconfstore"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

const (
	raiseInterval = 500 * time.Millisecond
	// returnTimeout is the time for a member that an interrupted command has left restarting.
	returnTimeout = 20 * time.Second
	// timeoutPerMember allows for a host that waits for its timer, and then misses a time slot.
	timeoutPerMember = time.Minute
	// maxOwnRestarts is above one, because any other restart takes the new quota away again until it is stored.
	maxOwnRestarts = 3
)

// raiser executes the steps of a clusterconf.Raise.
type raiser struct {
	*Run
	raise      clusterconf.Raise
	stored     clusterconfstore.Contents
	observedAt time.Time // when the last observation began

	ownRestarts int
	logged      string
}

func (q *raiser) observe(ctx context.Context) error {
	defer q.Host.CloseIdleConnections() // they would delay the stop of a member

	q.observedAt = time.Now()
	s, err := q.awaitQuorum(ctx)
	if err != nil {
		return err
	}

	s.Cluster.Members = q.Host.API().Probes.WithQuotas(ctx, s.Cluster.Members)
	if q.stored, err = q.Own.Read(ctx, s); err != nil {
		return exit.NotNow(err)
	}

	q.raise.Status = s
	q.raise.Replaces = q.after.Replaced[clusterconf.Quota]
	q.raise.Record = q.stored.Newest.Record
	q.raise.Reports = q.after.WithYielding(q.stored.Reports)
	q.result.Generation = q.raise.Record.Generation
	q.result.FullCluster = newFullCluster(q.raise)
	return nil
}

// awaitAllMembers fails if a member stays down, because no time slot is used then.
func (q *raiser) awaitAllMembers(ctx context.Context) error {
	for began := time.Now(); ; sleep.For(ctx, raiseInterval) {
		if err := q.observe(ctx); err != nil {
			return err
		}
		if len(q.raise.MembersIn(clusterconf.QuotaUnknown)) == 0 {
			return nil
		}
		if time.Since(began) > returnTimeout {
			return exit.Errorf("nothing was changed: %w", q.whyWaiting())
		}
		q.console().SetActivity("waiting for all members to answer")
	}
}

// run retries a failed step until the time is up, because members restart meanwhile.
func (q *raiser) run(ctx context.Context) error {
	defer q.console().KeepHosts()

	q.Host.Reporter().ExpectsLongWaits = true // for the time slot
	defer func() { q.Host.Reporter().ExpectsLongWaits = false }()

	timeout := q.Host.Settings().Timeout + time.Duration(len(q.raise.Status.Cluster.Members))*timeoutPerMember
	for began := time.Now(); ; sleep.For(ctx, raiseInterval) {
		err := q.observe(ctx)
		q.console().SetHosts(q.result.FullCluster.rows())
		if err == nil && q.raise.Next() == clusterconf.RaiseDone {
			return nil
		}
		if err == nil {
			err = q.do(ctx, q.raise.Next())
		}

		switch {
		case ctx.Err() != nil:
			return exit.NotNow(errors.New("interrupted: the cluster may still reject writes")).
				WithHintf("run this command again").Resumable()
		case err == nil:
		case !exit.Retryable(err):
			return err
		default:
			q.Host.Log().Debug(err)
		}
		if time.Since(began) > timeout {
			return exit.Errorf("the cluster still rejects writes after %s: %w", timeout, cmp.Or(err, q.whyWaiting()))
		}
	}
}

func (q *raiser) do(ctx context.Context, step clusterconf.RaiseStep) error {
	switch step {
	case clusterconf.RestartOwnMember:
		return q.restartOwnMember(ctx)
	case clusterconf.StoreQuota:
		q.logOnce("storing the new quota through this host's member")
		return q.betweenRestarts(ctx, q.storeQuota)
	case clusterconf.RestoreAlarm:
		return requestError(q.alarm.Raise(ctx))
	case clusterconf.ClearAlarm:
		q.logOnce("all members have room: clearing the alarm NOSPACE")
		return q.betweenRestarts(ctx, func(ctx context.Context) error { return q.alarm.Clear(ctx, q.store.Cluster.ID) })
	}

	awaited := rollout.ByName(append(q.raise.MembersIn(clusterconf.QuotaUnknown), q.raise.MembersIn(clusterconf.QuotaWaiting)...))
	q.logOnce("waiting for the restart of " + format.Join(awaited, ", ", rollout.Name))
	return nil
}

// record leaves out the other settings of the command, because the other hosts cannot try them first.
func (q *raiser) record() clusterconf.Record {
	const quota = clusterconf.Quota
	replaced := clusterconf.Change{quota: q.after.Replaced[quota]}.Apply(clusterconf.Values(q.before.Replaced))
	return clusterconf.Record{
		Cluster:    q.store.Cluster.ID,
		Generation: q.before.Generation + 1,
		Values:     clusterconf.Change{quota: q.Change[quota]}.Apply(q.before.Values),
		Replaced:   clusterconf.Replaced(replaced),
	}
}

func (q *raiser) restartOwnMember(ctx context.Context) error {
	if q.ownRestarts == maxOwnRestarts {
		return exit.Refused(fmt.Errorf("this host's etcd still has a quota of %s after its restart", format.Bytes(q.raise.Status.Own().Details.DBQuota))).
			WithHintf("remove the quota from the script or the unit that starts etcd, " +
				"and run this command again").Resumable()
	}

	record := q.record()
	next, err := q.Own.PlanQuotaRestart(ctx, q.raise.Status, record.Replaced.Proposal(record.Values))
	if err != nil {
		return err
	}

	if err := next.Run(ctx); err != nil {
		return err
	}

	q.ownRestarts++
	return nil
}

// betweenRestarts calls disarm only if the pause in which the last observation began still lasts, and ends it with that pause.
func (q *raiser) betweenRestarts(ctx context.Context, disarm func(context.Context) error) error {
	pause := q.raise.Status.PauseToClearAlarm(q.observedAt, host.Clocks(ctx, q.Host.API().Probes.Vitals, q.raise.Status))
	ctx, cancel := context.WithDeadline(ctx, q.observedAt.Add(pause))
	defer cancel()
	if ctx.Err() != nil {
		return nil
	}
	return requestError(disarm(ctx))
}

var errOtherChange = errors.New("another config set has changed the cluster's settings in the meantime")

func (q *raiser) storeQuota(ctx context.Context) error {
	if q.raise.Record.Generation != q.before.Generation {
		return errOtherChange
	}

	despiteAlarm, err := q.alarm.Bypass(ctx)
	if err != nil {
		return err
	}

	store := q.store
	store.Etcd = despiteAlarm
	record := q.record()
	if err := store.Write(ctx, q.stored, record); err != nil {
		return err
	}

	_, err = q.Own.Sync(ctx, q.raise.Status, clusterconfexec.SyncOptions{Confirms: record.Values})
	return err
}

// requestError decides whether a failed request is tried again.
func requestError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errOtherChange):
		return exit.Refused(err).WithHintf("to see them, run: `elastic-etcd config show`")
	case etcdapi.IsDenied(err):
		return exit.Refused(err).WithHintf("run this command as a user with the role root (--user, " +
			"--password-file)")
	}
	return exit.NotNow(err)
}

// whyWaiting names the members that keep the alarm raised.
func (q *raiser) whyWaiting() error {
	if unknown := q.raise.MembersIn(clusterconf.QuotaUnknown); len(unknown) > 0 {
		return exit.NotNow(fmt.Errorf("no member may restart, because the etcd of %s is down, or does not report its quota", format.Join(unknown, ", ", rollout.Name))).
			WithHintf("start or evict the members that elastic-etcd status shows as down, " +
				"and run this command again").Resumable()
	}
	if q.raise.Next() != clusterconf.AwaitHosts {
		return exit.NotNow(errors.New("the alarm NOSPACE keeps returning")).
			WithHintf("stop the clients that write the most, and run this command again").Resumable()
	}

	waiting := q.raise.MembersIn(clusterconf.QuotaWaiting)
	return exit.NotNow(fmt.Errorf("the new quota is stored, but %s did not restart with it; run this command again once that is fixed", format.Join(waiting, ", ", rollout.Name))).
		WithHint(advice.Text(q.obstacleOf(waiting[0])).Or(advice.Of("to find out why, run there: %s", advice.Line(maintainStatus))))
}

func (q *raiser) logOnce(text string) {
	if text != q.logged {
		q.logged = text
		logrole.Activity.In(q.Host.Log()).Info(format.Printable(text))
	}
}
