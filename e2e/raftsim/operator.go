package raftsim

import (
	"errors"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/recovery"
)

// recovering is elastic-etcd recover apply on a host (internal/command/disaster).
type recovering struct {
	*host
	plan   recovery.Plan
	starts func()        // the unit of etcd
	serves func(*server) // gets the server before it takes writes again
}

var errNoData = errors.New("the data dir is empty")

// run carries the plan out. It looks, decides and does one step at a time.
func (r *recovering) run() error {
	for start := r.c.now; r.stop.Err() == nil && r.c.now.Sub(start) < time.Minute; {
		step, err := r.next()
		if err == nil {
			r.log(r.policy.Name + ": recover apply: " + string(step))
			err = r.do(step)
			r.take()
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

func (r *recovering) next() (recovery.Step, error) {
	seen, err := r.look()
	if err != nil {
		return "", err
	}
	return r.plan.Next(seen, r.plan.ID)
}

func (r *recovering) look() (h recovery.Host, err error) {
	r.started = r.c.now
	o, err := r.Observe(r.stop)
	if err != nil {
		return h, err
	}
	// Nothing but an archive takes a disk away while an operator recovers the cluster.
	h = recovery.Host{Cluster: o.Disk.ClusterID, Member: o.Disk.MemberID, Running: o.Disk.Running, Archived: o.Disk.State == joiner.DiskFresh}
	if o.Disk.Recovery != nil {
		h.Begun, h.Open = o.Disk.Recovery.Plan, o.Disk.Recovery.Open()
	}
	if c, found := r.plan.Trusted(o); found {
		if err := r.lookAt(c, &h); err != nil {
			return h, err
		}
	}
	if r.plan.AsksOthers(h) {
		if h.Elsewhere, err = r.elsewhere(); err != nil {
			return h, err
		}
	}
	if o.Disk.State == joiner.DiskData && !h.Running && h.Begun == "" {
		s := r.c.at(r.policy.PeerURLs[0])
		if s == nil {
			return h, errNoData // it was archived meanwhile
		}
		h.Data = s.survivor()
	}
	return h, nil
}

func (r *recovering) lookAt(c joiner.Cluster, h *recovery.Host) error {
	for _, m := range c.Members {
		h.Quorum = append(h.Quorum, m.ID)
	}
	at, _ := r.linear(r.plan.Cluster, 0)
	if at == nil {
		return errUnreachable
	}
	if at.disk.keys.mark != nil {
		h.Mark = at.disk.keys.mark.Plan
	}
	return nil
}

// elsewhere returns the address at which the cluster is served without this recovery.
func (r *recovering) elsewhere() (at string, err error) {
	s, found := r.plan.Former(nil).MayRun(r.survey(r.plan.Others(nil)))
	if found && s.Cluster == 0 {
		return "", errTimeout
	}
	return s.URL, nil
}

func (r *recovering) do(step recovery.Step) error {
	s := r.c.at(r.policy.PeerURLs[0])
	switch step {
	case recovery.Prepare:
		if s.runs() {
			return errChanged // etcd has started meanwhile
		}
		s.disk.recovery = r.record()
	case recovery.Archive:
		r.c.archive(s.url, joiner.Plan{RecordRun: true})
	case recovery.Start:
		r.starts()
	case recovery.GiveUp:
		if !r.disk().Recovery.Open() {
			return errChanged // it was carried out meanwhile
		}
		s.disk.recovery = nil
	case recovery.Mark:
		return r.mark()
	}
	return nil
}

func (r *recovering) record() *joiner.RecoveryRecord {
	record := joiner.RecoveryRecord{Plan: r.plan.ID, Cluster: r.plan.Cluster, Member: r.plan.Chosen.Member}
	for _, m := range r.plan.Barred {
		record.Barred = append(record.Barred, m.ID)
	}
	return &record
}

// mark lets the cluster take writes, and writes the mark into it (etcdapi, MarkRecovered).
func (r *recovering) mark() error {
	at, _ := r.linear(r.plan.Cluster, 0)
	if at == nil {
		return errUnreachable
	}
	r.serves(at)
	mark := r.record().Mark(r.c.now)
	if err := r.order(at, requestTimeout, func(k *keys) error { k.alarm = false; return nil }); err != nil {
		return err
	}
	r.take()
	err := r.apply(at, requestTimeout, func(k *keys) error {
		now := mark
		if k.mark != nil {
			now = mark.After(*k.mark)
		}
		k.mark = &now
		return nil
	})
	if s := r.c.at(r.policy.PeerURLs[0]); err == nil && s != nil {
		s.disk.recovery = nil
	}
	return err
}

// repair archives the data of this host, as an operator confirms, and only then boots it.
func (h *host) repair() {
	h.policy.Consents = true
	plan := h.command(time.Minute, joiner.RunRepair)
	h.policy.Consents = false
	if plan.Step == joiner.StepDone {
		h.boot()
	}
}
