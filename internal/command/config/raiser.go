package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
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

// raiser executes the steps of a clusterconf.Raise, which raises the quota of a full cluster. That cluster cannot store
// a rolling operation. So the command restarts its own member with the new quota, and writes the record through it. The
// other hosts then restart by themselves, each in a time slot that follows from the clock.
type raiser struct {
	*Run
	raise      clusterconf.Raise
	stored     clusterconfstore.Contents
	observedAt time.Time // when the last observation began

	ownRestarts int
	logged      string
}

func (r *raiser) observe(ctx context.Context) error {
	defer r.Host.CloseIdleConnections() // they would delay the stop of a member

	r.observedAt = time.Now()
	s, err := r.awaitQuorum(ctx)
	if err != nil {
		return err
	}

	s.Cluster.Members = r.Host.API().Probes.WithQuotas(ctx, s.Cluster.Members)
	if r.stored, err = r.Own.Read(ctx, s); err != nil {
		return exit.NotNow(err)
	}

	r.raise.Status = s
	r.raise.Replaces = r.after.Replaced[clusterconf.Quota]
	r.raise.Record = r.stored.Newest.Record
	r.raise.Reports = r.after.WithYielding(r.stored.Reports)
	r.result.Generation = r.raise.Record.Generation
	r.result.FullCluster = newFullCluster(r.raise)
	return nil
}

// awaitAllMembers fails if a member stays down, because no time slot is used then.
func (r *raiser) awaitAllMembers(ctx context.Context) error {
	for began := time.Now(); ; sleep.For(ctx, raiseInterval) {
		if err := r.observe(ctx); err != nil {
			return err
		}
		if len(r.raise.MembersIn(clusterconf.QuotaUnknown)) == 0 {
			return nil
		}
		if time.Since(began) > returnTimeout {
			return exit.Errorf("nothing was changed: %w", r.whyWaiting())
		}
		r.console().SetActivity("waiting for all members to answer")
	}
}

// run retries a failed step until the time is up, because members restart meanwhile.
func (r *raiser) run(ctx context.Context) error {
	defer r.console().KeepHosts()

	r.Host.Reporter().ExpectsLongWaits = true // for the time slot
	defer func() { r.Host.Reporter().ExpectsLongWaits = false }()

	timeout := r.Host.Settings().Timeout + time.Duration(len(r.raise.Status.Cluster.Members))*timeoutPerMember
	for began := time.Now(); ; sleep.For(ctx, raiseInterval) {
		err := r.observe(ctx)
		r.console().SetHosts(r.result.FullCluster.rows())
		if err == nil && r.raise.Next() == clusterconf.RaiseDone {
			return nil
		}
		if err == nil {
			err = r.do(ctx, r.raise.Next())
		}

		switch {
		case ctx.Err() != nil:
			return exit.NotNow(errors.New("interrupted: the cluster may still reject writes")).
				WithHintf("run this command again").Resumable()
		case err == nil:
		case !exit.Retryable(err):
			return err
		default:
			r.Host.Log().Debug(err)
		}
		if time.Since(began) > timeout {
			return exit.Errorf("the cluster still rejects writes after %s: %w", timeout, cmp.Or(err, r.whyWaiting()))
		}
	}
}

func (r *raiser) do(ctx context.Context, step clusterconf.RaiseStep) error {
	switch step {
	case clusterconf.RestartOwnMember:
		return r.restartOwnMember(ctx)
	case clusterconf.StoreQuota:
		r.logOnce("storing the new quota through this host's member")
		return r.betweenRestarts(ctx, r.storeQuota)
	case clusterconf.RestoreAlarm:
		// Storing the quota has cleared the alarm, but the other hosts restart by themselves only while it is raised.
		return requestError(r.alarm.Raise(ctx))
	case clusterconf.ClearAlarm:
		r.logOnce("all members have room: clearing the alarm NOSPACE")
		return r.betweenRestarts(ctx, func(ctx context.Context) error { return r.alarm.Clear(ctx, r.store.Cluster.ID) })
	}

	awaited := rollout.ByName(append(r.raise.MembersIn(clusterconf.QuotaUnknown), r.raise.MembersIn(clusterconf.QuotaWaiting)...))
	r.logOnce("waiting for the restart of " + format.Join(awaited, ", ", rollout.Name))
	return nil
}

// record returns the next generation of the record, with the new quota. It leaves out the other settings of the
// command, because the other hosts cannot try them first.
func (r *raiser) record() clusterconf.Record {
	const quota = clusterconf.Quota
	replaced := clusterconf.Change{quota: r.after.Replaced[quota]}.Apply(clusterconf.Values(r.before.Replaced))
	return clusterconf.Record{
		Cluster:    r.store.Cluster.ID,
		Generation: r.before.Generation + 1,
		Values:     clusterconf.Change{quota: r.Change[quota]}.Apply(r.before.Values),
		Replaced:   clusterconf.Replaced(replaced),
	}
}

func (r *raiser) restartOwnMember(ctx context.Context) error {
	if r.ownRestarts == maxOwnRestarts {
		return exit.Refused(fmt.Errorf("this host's etcd still has a quota of %s after its restart", format.Bytes(r.raise.Status.Own().Details.DBQuota))).
			WithHintf("remove the quota from the script or the unit that starts etcd, " +
				"and run this command again").Resumable()
	}

	record := r.record()
	next, err := r.Own.PlanQuotaRestart(ctx, r.raise.Status, record.Replaced.Proposal(record.Values))
	if err != nil {
		return err
	}

	if err := next.Run(ctx); err != nil {
		return err
	}

	r.ownRestarts++
	return nil
}

// betweenRestarts calls disarm, which clears the alarm NOSPACE, only in a pause between the hosts' time slots. Under
// the alarm, a host stops its member without the restart lock. If the alarm were cleared just then, another host could
// take that lock and stop too. The last observation must have begun in the same pause, so disarm is canceled when that
// ends. If it is already over, betweenRestarts does nothing, and the caller tries again.
func (r *raiser) betweenRestarts(ctx context.Context, disarm func(context.Context) error) error {
	pause := r.raise.Status.PauseToClearAlarm(r.observedAt, host.Clocks(ctx, r.Host.API().Probes.HealthSample, r.raise.Status))
	ctx, cancel := context.WithDeadline(ctx, r.observedAt.Add(pause))
	defer cancel()
	if ctx.Err() != nil {
		return nil
	}
	return requestError(disarm(ctx))
}

var errOtherChange = errors.New("another config set has changed the cluster's settings in the meantime")

func (r *raiser) storeQuota(ctx context.Context) error {
	if r.raise.Record.Generation != r.before.Generation {
		return errOtherChange
	}

	despiteAlarm, err := r.alarm.Bypass(ctx)
	if err != nil {
		return err
	}

	store := r.store
	store.Etcd = despiteAlarm
	record := r.record()
	if err := store.Write(ctx, r.stored, record); err != nil {
		return err
	}

	_, err = r.Own.Sync(ctx, r.raise.Status, clusterconfexec.SyncOptions{Confirms: record.Values})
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
func (r *raiser) whyWaiting() error {
	if unknown := r.raise.MembersIn(clusterconf.QuotaUnknown); len(unknown) > 0 {
		return exit.NotNow(fmt.Errorf("no member may restart, because the etcd of %s is down, or does not report its quota", format.Join(unknown, ", ", rollout.Name))).
			WithHintf("start or evict the members that elastic-etcd status shows as down, " +
				"and run this command again").Resumable()
	}
	if r.raise.Next() != clusterconf.AwaitHosts {
		return exit.NotNow(errors.New("the alarm NOSPACE keeps returning")).
			WithHintf("stop the clients that write the most, and run this command again").Resumable()
	}

	waiting := r.raise.MembersIn(clusterconf.QuotaWaiting)
	return exit.NotNow(fmt.Errorf("the new quota is stored, but %s did not restart with it; run this command again once that is fixed", format.Join(waiting, ", ", rollout.Name))).
		WithHint(advice.Text(r.obstacleOf(waiting[0])).Or(advice.Of("to find out why, run there: %s", advice.Line(maintainStatus))))
}

func (r *raiser) logOnce(text string) {
	if text != r.logged {
		r.logged = text
		logrole.Activity.In(r.Host.Log()).Info(format.Printable(text))
	}
}
