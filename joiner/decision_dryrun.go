package joiner

import (
	"slices"
)

// Predict is a dry run on a single observation. It predicts the steps of Run, assuming that every step succeeds and
// that no other host changes the cluster. The last plan is a wait, a refusal, or the etcd configuration.
func Predict(p Policy, o Observation) []Plan { return RulesJoin.predict(p, o) }

func (r Rules) predict(p Policy, o Observation) []Plan {
	p = r.settle(p, o)
	var plans []Plan
	for len(plans) < maxSteps {
		plan := r.Decide(p, o)
		plans = append(plans, plan)
		if !plan.Step.Changes() {
			break
		}
		o = o.predictAfter(p, plan)
	}
	return plans
}

func (o Observation) predictAfter(p Policy, plan Plan) Observation {
	switch plan.Step {
	case StepRecord:
		record := o.RecordAfter(plan)
		if o.Disk.Unused {
			o.Disk = Disk{State: DiskFresh}
		}
		o.Disk.Record = &record
		o.EmptyHosts = mapped(o.EmptyHosts, func(h EmptyHost) EmptyHost { // the others get the same token
			h.Tokens = record.Tokens()
			return h
		})
	case StepRegister:
		o.Discovery.Entries = append(slices.Clone(o.Discovery.Entries), *plan.Entry)
	case StepArchive:
		before := o.Disk
		o.Disk = Disk{State: DiskFresh}
		if plan.RecordRun {
			o.Disk = before.archivedAs(o.Discovery.Token)
		}
		if plan.IsRepair() {
			o.Disk.Record.Repair = &RepairRecord{}
		}
	case StepRecover:
		o.Disk = o.Disk.afterRecovery()
	case StepSnapshot:
		o.Saved = true
	default:
		o.Added = o.Added || plan.Step == StepAdd
		o.Clusters = slices.Clone(o.Clusters)
		for i, c := range o.Clusters {
			if c.ID == plan.Cluster {
				o.Clusters[i] = c.predictAfter(p, plan)
			}
		}
	}

	return o
}

func (c Cluster) predictAfter(p Policy, plan Plan) Cluster {
	c.Members = slices.Clone(c.Members)
	switch plan.Step {
	case StepClaim:
		claimed := *plan.Lock
		claimed.Left = Duration(LockTime)
		claimed.Lease = max(claimed.Lease, 1)
		c.Lock = &claimed
		if claimed.Of != nil {
			c.PendingJoin = &claimed
		}
		if claimed.Purpose == ToStop {
			c.RestartLock = &claimed
		}
	case StepRelease:
		if plan.Lock.Record {
			c.RestartLock = nil
		} else {
			c.Lock = nil
		}
	case StepMoveLeader:
		c.Leader = plan.Member.ID
	case StepForget:
		c.PendingJoin = nil
	case StepPromote:
		return c.afterPromotion(*plan.Member)
	case StepRemove:
		c.Members = slices.DeleteFunc(c.Members, func(m Member) bool { return m.ID == plan.Member.ID })
	case StepAdd:
		c.Members = append(c.Members, Member{PeerURLs: p.PeerURLs, Learner: plan.Learner})
	case StepUpdate:
		return c.withMember(plan.Member.ID, func(m *Member) { m.PeerURLs = p.PeerURLs })
	}

	return c
}
