package raftsim

import (
	"errors"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/joiner"
)

// recoveryRun is one run of "elastic-etcd recover apply" on a host (internal/command/recover).
type recoveryRun struct {
	*host
	plan         recovery.Plan
	startUnit    func()        // starts the unit of etcd
	beforeWrites func(*server) // called with the server before it accepts writes again
}

var errNoData = errors.New("the data directory is empty")

// run executes the plan. It repeatedly observes the host, decides, and executes one step.
func (r *recoveryRun) run() error {
	for start := r.c.now; r.ctx.Err() == nil && r.c.now.Sub(start) < time.Minute; {
		step, err := r.next()
		if err == nil {
			r.log(r.policy.Name + ": recover apply: " + string(step))
			err = r.do(step)
			r.countStep()
		}
		refused := (*recovery.Refusal)(nil)
		switch {
		case errors.As(err, &refused):
			r.log(r.policy.Name + ": recover apply: " + string(refused.Reason) + ": " + refused.Text)
			return err
		case err == nil && step == recovery.Done:
			return nil
		}
		r.pause(time.Second)
	}

	return errTimeout
}

func (r *recoveryRun) next() (recovery.Step, error) {
	seen, err := r.observeHost()
	if err != nil {
		return "", err
	}
	return r.plan.Next(seen, r.plan.ID)
}

func (r *recoveryRun) observeHost() (h recovery.Host, err error) {
	r.started = r.c.now
	o, err := r.Observe(r.ctx)
	if err != nil {
		return h, err
	}

	// No disk is lost while an operator recovers the cluster, so an empty data directory has been archived.
	h = recovery.Host{Cluster: o.Disk.ClusterID, Member: o.Disk.MemberID, Running: o.Disk.Running, Archived: o.Disk.State == joiner.DiskFresh}
	if o.Disk.Recovery != nil {
		h.Begun, h.Open = o.Disk.Recovery.Plan, o.Disk.Recovery.Open()
	}

	if c, found := r.plan.Trusted(o); found {
		if err := r.observeCluster(c, &h); err != nil {
			return h, err
		}
	}

	if r.plan.AsksOthers(h) {
		if h.Elsewhere, err = r.oldClusterURL(); err != nil {
			return h, err
		}
	}

	if o.Disk.State == joiner.DiskData && !h.Running && h.Begun == "" {
		s := r.c.serverAt(r.policy.PeerURLs[0])
		if s == nil {
			return h, errNoData // it was archived meanwhile
		}
		h.Data = s.survivor()
	}

	return h, nil
}

func (r *recoveryRun) observeCluster(c joiner.Cluster, h *recovery.Host) error {
	for _, m := range c.Members {
		h.Quorum = append(h.Quorum, m.ID)
	}
	at, _ := r.serverWithQuorum(r.plan.Cluster, 0)
	if at == nil {
		return errUnreachable
	}
	if at.disk.keys.marker != nil {
		h.Mark = at.disk.keys.marker.Plan
	}
	return nil
}

// oldClusterURL returns an address at which the cluster still runs without this recovery, or "".
func (r *recoveryRun) oldClusterURL() (at string, err error) {
	s, found := r.plan.Former(nil).MayRun(r.survey(r.plan.Others(nil)))
	if found && s.Cluster == 0 {
		return "", errTimeout
	}
	return s.URL, nil
}

func (r *recoveryRun) do(step recovery.Step) error {
	s := r.c.serverAt(r.policy.PeerURLs[0])
	switch step {
	case recovery.Prepare:
		if s.isRunning() {
			return errChanged // etcd has started meanwhile
		}
		s.disk.recovery = r.record()
	case recovery.Archive:
		r.c.archive(s.url, joiner.Plan{RecordRun: true})
	case recovery.Start:
		r.startUnit()
	case recovery.GiveUp:
		if !r.disk().Recovery.Open() {
			return errChanged // the recovery was executed in the meantime
		}
		s.disk.recovery = nil
	case recovery.Mark:
		return r.writeMarker()
	}

	return nil
}

func (r *recoveryRun) record() *joiner.RecoveryRecord {
	record := joiner.RecoveryRecord{Plan: r.plan.ID, Cluster: r.plan.Cluster, Member: r.plan.Chosen.Member}
	for _, m := range r.plan.Barred {
		record.Barred = append(record.Barred, m.ID)
	}
	return &record
}

// writeMarker clears the alarm so that the cluster accepts writes again, and writes the recovery marker (etcdapi,
// MarkRecovered).
func (r *recoveryRun) writeMarker() error {
	at, _ := r.serverWithQuorum(r.plan.Cluster, 0)
	if at == nil {
		return errUnreachable
	}

	r.beforeWrites(at)
	mark := r.record().Mark(r.c.now)
	if err := r.writeDespiteAlarm(at, requestTimeout, func(k *keys) error { k.alarm = false; return nil }); err != nil {
		return err
	}

	r.countStep()
	err := r.writeKeys(at, requestTimeout, func(k *keys) error {
		now := mark
		if k.marker != nil {
			now = mark.After(*k.marker)
		}
		k.marker = &now
		return nil
	})

	if s := r.c.serverAt(r.policy.PeerURLs[0]); err == nil && s != nil {
		s.disk.recovery = nil
	}

	return err
}

// repair runs repair with the operator's confirmation, which archives the data of this host. It boots the host only
// if that succeeded.
func (h *host) repair() {
	h.policy.Consents = true
	plan := h.command(time.Minute, joiner.RunRepair)
	h.policy.Consents = false
	if plan.Step == joiner.StepDone {
		h.boot()
	}
}
