package host

import (
	"context"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Forgetter is a discovery source that can delete registrations.
type Forgetter interface {
	// Forget deletes a registration.
	Forget(ctx context.Context, e joiner.Entry) error
	// Forgettable returns an error if Forget would refuse the registration. It deletes nothing.
	Forgettable(e joiner.Entry) error
}

// Do executes one step, and records it for -o json and for the decision history.
func (h *Host) Do(ctx context.Context, plan joiner.Plan) error {
	err := h.do(ctx, plan)
	if plan.Step.Lasting() {
		h.Reporter.History.SaveResult(err)
	}
	if err == nil {
		h.CompletedSteps = append(h.CompletedSteps, plan)
	}
	return err
}

func (h *Host) do(ctx context.Context, plan joiner.Plan) error {
	switch p := h.Settings.Policy; plan.Step {
	case joiner.StepRecord:
		return h.writeBootstrapRecord(*plan.Entry)
	case joiner.StepArchive:
		return h.Archive(plan)
	case joiner.StepRecover:
		h.Disk.PeerURLs = p.PeerURLs
		return refuseUnlessTemporary(h.Disk.MakeAlone(p.DataDir, p.WALDir, h.Last.Disk.Recovery.Mark(time.Now())), "if the data cannot be used, run elastic-etcd recover plan again without this host")
	case joiner.StepRegister:
		return h.register(ctx, *plan.Entry)
	case joiner.StepClaim:
		return h.API.Claim(ctx, plan.Cluster, plan.Intent)
	case joiner.StepRelease:
		return h.API.Release(ctx, plan.Cluster, *plan.Intent)
	case joiner.StepForget:
		return h.API.Forget(ctx, plan.Cluster, *plan.Intent)
	case joiner.StepSnapshot:
		h.snapshotBeforeRemoval(ctx, plan.Cluster)
		return nil
	case joiner.StepRemove:
		return h.remove(ctx, plan)
	case joiner.StepUpdate:
		return h.API.Update(ctx, plan.Cluster, *plan.Member, p.PeerURLs, conditionsOf(plan))
	case joiner.StepAdd:
		return h.add(ctx, plan)
	case joiner.StepMoveLeader:
		return h.moveLeader(ctx, plan)
	case joiner.StepPromote:
		return h.API.Promote(ctx, plan.Cluster, *plan.Member, conditionsOf(plan))
	}
	return fmt.Errorf("step %q cannot be carried out", plan.Step)
}

// TransferPause is how long a former leader keeps serving before it is allowed to stop, leave or be defragmented.
// During a leadership transfer, etcd drops the writes that followers forward, and delays lease renewals by an election
// timeout. Until the clients of the followers have retried, the former leader is the only member that serves without a
// pause.
const TransferPause = 1500 * time.Millisecond

// moveLeader returns after TransferPause, so the next decision is based on a new observation.
func (h *Host) moveLeader(ctx context.Context, plan joiner.Plan) error {
	h.Health().Annotate(h.Last, incident.Handover)
	if err := h.API.MoveLeader(ctx, plan.Cluster, *plan.Member); err != nil {
		return err
	}
	sleep.For(ctx, TransferPause)
	return nil
}

// add adds this host as a member. It rechecks the etcd version first, because joining with an unsuitable version would
// crash the other members.
func (h *Host) add(ctx context.Context, plan joiner.Plan) error {
	if plan.RecordRun {
		if err := datadir.MarkSpent(h.Settings.Policy.DataDir); err != nil {
			return recordWriteError(err)
		}
	}
	if err := h.prepareToJoin(ctx); err != nil {
		return err
	}
	return h.API.Add(ctx, plan.Cluster, h.Settings.Policy.PeerURLs, plan.Learner, conditionsOf(plan))
}

// prepareToJoin creates etcd's directories. It returns an error instead if this host's etcd version has changed since the
// decision. It bypasses the cache and runs the binary, because a wrapper script stays the same when the etcd that it
// starts is replaced.
func (h *Host) prepareToJoin(ctx context.Context) error {
	if v, _ := h.Etcd.Run(ctx); v != h.Last.EtcdRelease {
		return fmt.Errorf("the etcd version of this host changed since the decision, from %s to %s", h.Last.EtcdRelease, v)
	}
	return makeDirs(h.Settings)
}

// remove removes a member, and then its registrations. It rechecks the etcd version first, because this host must be
// able to join in place of the removed member.
func (h *Host) remove(ctx context.Context, plan joiner.Plan) error {
	if err := h.prepareToJoin(ctx); err != nil {
		return err
	}
	if err := h.API.Remove(ctx, plan.Cluster, *plan.Member, conditionsOf(plan)); err != nil {
		return err
	}
	f, ok := h.Sources.Founding.(Forgetter)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for _, e := range h.Last.Discovery.Gone(*plan.Member) {
		if err := f.Forget(ctx, e); err != nil {
			h.Reporter.Log.Warnf("the token still has the registration of the removed member: %v", err)
		}
	}
	return nil
}

// conditionsOf returns the preconditions of a membership change: the member list that the decision was based on, and
// this host's membership lock.
func conditionsOf(plan joiner.Plan) etcdapi.Under {
	return etcdapi.Under{Seen: plan.Seen, Intent: plan.Intent}
}

// register registers this host, and records that the service acknowledged it.
func (h *Host) register(ctx context.Context, e joiner.Entry) error {
	if err := h.Sources.Founding.Register(ctx, e); err != nil {
		return err
	}
	err := datadir.MarkRegistered(h.Settings.Policy.DataDir)
	return recordWriteError(err)
}
