package recover

// An adopted host that a recovery has left behind finds the recovered cluster at its next start, and stays out of the
// old one. An unadopted host just starts etcd, so only the operator can prevent a second cluster.

import (
	"errors"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/rules/startblock"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

// isUnadopted also holds if the command is repeated, although its first run has configured this host.
func (r *Recovery) isUnadopted() bool { return r.FirstAid != nil || r.plan.Chosen.Unadopted }

// isAdoptedAlone reports whether the other hosts may be unadopted although this one is not. adopt and first aid configure
// one host at a time, and leave no record of it on the others.
func (r *Recovery) isAdoptedAlone() bool {
	text, _ := boundedfile.Read(confwrite.Path) // a host with a hook may have no such file
	s := r.Settings()
	return s.Config != nil && !s.Policy.HasHook && confwrite.WrittenBy("adopt", string(text))
}

// endedText also covers a plan that was made from a data directory alone, without the unit.
func (r *Recovery) endedText() string {
	plan := r.plan
	plan.Chosen.Unadopted = r.isUnadopted()
	return plan.Ended(r.seen)
}

// keepOff is for the operator who has yet to agree. It is nil if the other members are too few for a quorum.
func (p preview) keepOff() advice.Advice {
	const oneAtATime = "If they come back, boot one at a time, and at once run there: `%s`"
	turnOff := startblock.TurnOff(p.Chosen.Unit)
	switch {
	case len(p.Barred) < 2:
		return nil
	case p.isUnadopted || p.Chosen.Unadopted:
		return advice.Of("They are not adopted, so together they would form the old cluster again. "+oneAtATime, turnOff).
			On(advice.OtherHosts)
	case p.isAdoptedAlone:
		return advice.Of("Unless you have adopted them too, they would form the old cluster again. "+oneAtATime, turnOff).
			On(advice.OtherHosts).If(advice.AsStated)
	}
	return nil
}

// ifUnadoptedStep is for a cluster in which only some hosts may be adopted.
func ifUnadoptedStep(plan recovery.Plan) advice.Advice {
	return advice.Of("if a lost host was never adopted, turn etcd off there as soon as it comes back, and before the "+
		"next one does: `%s`; to let it join, copy elastic-etcd to it, and run there: `elastic-etcd doctor`",
		startblock.TurnOff(plan.Chosen.Unit)).On(advice.ThoseHosts).If(advice.AsStated)
}

func unadoptedRejoinSteps(plan recovery.Plan, commands advice.Invocation) []advice.Advice {
	return commands.CompleteAll([]advice.Advice{
		advice.Of("this host is the only member. On each other host that comes back, and before the next one does, "+
			"turn etcd off: `%s`", startblock.TurnOff(plan.Chosen.Unit)).On(advice.OtherHosts),
		advice.Of("to let such a host join, copy %s to it, and run there: `elastic-etcd doctor`", commands.Files()).
			On(advice.OtherHosts),
		firstaid.ReplaceHost,
		firstaid.OfferAfterwards,
	})
}

// leaveStopped reports that etcd stays stopped, after the recovery has failed with err and has not changed the data. It
// returns the error of the command.
//
// An unadopted host without data fails to start only while another member answers. If systemd keeps restarting such
// hosts, they bootstrap an empty cluster with the same IDs as soon as this etcd stops. They may do so at any later
// moment too, whatever err is, and on an unadopted host nothing would keep etcd from following their leader.
func (r *Recovery) leaveStopped(err error) error {
	refused, isRefusal := errors.AsType[*recovery.Refusal](err)
	othersRun := isRefusal && (refused.Reason == recovery.QuorumAnswers || refused.Reason == recovery.MemberAnswers)
	if !othersRun {
		r.Log().Warn(staysStopped + ", because hosts without data may have bootstrapped an empty cluster, which it would follow")
		return err
	}
	return refuseBesideOthers(refused.Reason)
}

const staysStopped = "etcd stays stopped on this host, with its data unchanged"

// adviseComparison replaces the advice to start etcd, if the quorum that has refused the recovery may be that of an
// empty cluster with the same IDs. It returns any other error as it is.
func (r *Recovery) adviseComparison(err error) error {
	refused, isRefusal := errors.AsType[*recovery.Refusal](err)
	if !isRefusal || refused.Reason != recovery.QuorumAnswers || r.latest.Disk.Running {
		return err
	}

	// The survivor tells whether a run that was killed has configured this host. Unreadable data tells nothing.
	if s, _ := r.readSurvivor(); s.Unadopted || r.FirstAid != nil {
		return refuseBesideOthers(refused.Reason)
	}
	return err
}

func refuseBesideOthers(reason recovery.Reason) error {
	return recovery.Refusal{
		Reason: reason,
		Text:   "other members are running without this one, and may have bootstrapped an empty cluster: " + staysStopped,
	}.WithHint(advice.Of("to compare their data with this host's, and see how to go on, run: `elastic-etcd doctor`"))
}
