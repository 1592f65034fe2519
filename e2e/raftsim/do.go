package raftsim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/internal/testenv/simulator"
	"github.com/sttts/elastic-etcd/joiner"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

var (
	errUnreachable = errors.New("no quorum answers")
	errChanged     = errors.New("the members have changed since the decision")
	errTooLate     = errors.New("the evidence that the member is dead is too old")
	errLockLost    = errors.New("another host has the membership lock")
)

// removalWindow is the maximum age of the observation on which a removal is based (etcdapi, removalWindow).
const removalWindow = 7 * time.Second

// changeTimeout is how long a host waits for a membership change, as in etcdapi.
const changeTimeout = 5 * time.Second

// requestTimeout is how long etcd waits for a request to be committed.
const requestTimeout = 7 * time.Second

// Do implements joiner.World. For a membership change it does what etcdapi does: it renews the membership lock, reads
// the member list again, and sends the request to a server.
func (h *host) Do(_ context.Context, plan joiner.Plan) error {
	err := h.do(plan)
	h.c.syncTime()
	h.countStep()
	return err
}

func (h *host) do(plan joiner.Plan) error {
	h.c.stepsInProgress++
	defer func() { h.c.stepsInProgress-- }()
	if h.c.registry != nil || h.hasList {
		h.pause(time.Duration(h.c.random.IntN(200)) * time.Millisecond)
	}
	if h.hasList && h.ctx.Err() != nil { // the host has been switched off, and may have another disk by now
		return h.ctx.Err()
	}

	url := h.policy.PeerURLs[0]
	switch plan.Step {
	case joiner.StepArchive:
		if plan.Reason == joiner.BootstrapAbandoned {
			return h.archiveUnformed()
		}
		if plan.Reason == joiner.SelfRepair {
			return h.archiveUnasked(plan)
		}
		h.checkArchive(h.c.serverAt(url))
		h.c.archive(url, plan)
		return nil
	case joiner.StepSnapshot:
		return nil
	case joiner.StepRecover:
		return h.carryOutRecovery(h.c.serverAt(url))
	case joiner.StepRecord:
		return h.writeBootstrapRecord(plan)
	case joiner.StepRegister:
		return h.register(*plan.Entry)
	}

	if plan.RecordRun {
		h.c.records[url] = spentCopy(h.c.records[url])
	}
	return h.doInCluster(plan)
}

func (h *host) carryOutRecovery(s *server) error {
	if s.disk.recovery == nil {
		return errChanged // the operator has abandoned the plan
	}
	s.makeSingleMember(s.disk.recovery.Mark(h.c.now))
	done := *s.disk.recovery
	done.CarriedOut = true
	s.disk.recovery = &done
	s.disk.departure = nil
	return nil
}

// doInCluster executes the steps that need a quorum.
func (h *host) doInCluster(plan joiner.Plan) error {
	at, lies := h.serverWithQuorum(plan.Cluster, memberToAvoid(plan))
	switch {
	case lies:
		defer h.pause(10 * time.Millisecond)
		return h.c.liar.confirm(plan)
	case at == nil:
		return errUnreachable
	}

	switch plan.Step {
	case joiner.StepClaim:
		return h.claim(at, plan.Lock)
	case joiner.StepRelease, joiner.StepForget:
		return h.releaseOrForget(at, plan)
	case joiner.StepMoveLeader:
		return h.moveLeader(uint64(plan.Member.ID))
	case joiner.StepAdd, joiner.StepPromote, joiner.StepUpdate:
		return h.changeAtAnyMember(at, plan)
	case joiner.StepRemove:
		err := h.changeAtAnyMember(at, plan)
		if err == nil {
			h.c.registry.forget(*plan.Member)
		}
		return err
	}

	return fmt.Errorf("not simulated: %s", plan.Step)
}

// writeBootstrapRecord writes the bootstrap record of this host. Its proof shows a new token only afterwards.
func (h *host) writeBootstrapRecord(plan joiner.Plan) error {
	url := h.policy.PeerURLs[0]
	if plan.ClusterToken != "" {
		h.checkNewToken(plan.ClusterToken)
	}

	if s := h.c.serverAt(url); s != nil { // its write-ahead log is moved away
		if !h.disk().Unused {
			h.c.violation("member %x bootstraps again, and forgets its log", s.id)
		}
		h.c.dropServer(url)
	}

	r := h.observed.RecordAfter(plan)
	h.c.records[url] = &r
	if plan.ClusterToken != "" {
		h.pause(time.Duration(h.c.random.IntN(50)) * time.Millisecond) // the sync
		h.showTokens(r.Tokens())
	}
	return nil
}

// register registers this host with the discovery service, and notes in the bootstrap record that the service has
// acknowledged it.
func (h *host) register(e joiner.Entry) error {
	h.checkFreedSlot()
	err := h.writeRegistration(e)
	if err == nil && h.c.random.IntN(10) == 0 {
		return errTimeout // the answer is lost
	}
	if r := h.c.records[h.policy.PeerURLs[0]]; err == nil && r != nil {
		now := *r
		now.Registered = true
		h.c.records[h.policy.PeerURLs[0]] = &now
	}
	return err
}

// serverWithQuorum returns a witness of the cluster that answers a linearizable read, or nil. It tries the leader
// first, and the member to avoid last. If the liar answers first, it returns nil and true.
func (h *host) serverWithQuorum(cluster, avoid joiner.ID) (at *server, lies bool) {
	order := slices.Clone(h.witnesses[cluster])
	slices.SortStableFunc(order, func(a, b *answer) int { return falseFirst(a.Member == avoid, b.Member == avoid) })
	for _, a := range order {
		switch s := a.from; {
		case s == nil && h.c.liar != nil:
			return nil, true
		case h.hasQuorum(s):
			return s, false
		}
	}
	return nil, false
}

// hasQuorum reports whether a server answers a linearizable read from this host.
func (h *host) hasQuorum(s *server) bool {
	return s != nil && s.isAnswering() && h.reaches(s) && !s.isLearner() && h.answersRead(s, time.Second)
}

// memberToAvoid returns the member to which the request of a plan should not be sent, or zero.
func memberToAvoid(plan joiner.Plan) joiner.ID {
	if plan.Step == joiner.StepRemove || plan.Step == joiner.StepPromote {
		return plan.Member.ID
	}
	return 0
}

// falseFirst compares two booleans so that false sorts before true.
func falseFirst(one, other bool) int {
	switch {
	case one == other:
		return 0
	case one:
		return 1
	}
	return -1
}

// claim takes the membership lock, or renews it if this host already has it. To stop its member, the host also takes
// the restart lock.
func (h *host) claim(at *server, i *joiner.Lock) error {
	if i.Lease != 0 {
		return h.renew(at, i)
	}

	want, expires := *i, h.c.now.Add(joiner.LockTime)
	stops := want.Purpose == joiner.ToStop
	if s := h.c.byID(uint64(want.Member)); stops && s != nil {
		want.Process = s.startedAt.UnixMilli()
	}

	err := h.writeKeys(at, requestTimeout, func(k *keys) error {
		restartLockChanged := stops && revisionOf(k.restartLock) != want.RestartLockRevision
		if revisionOf(k.membershipLock) != want.Revision || restartLockChanged {
			return errLockLost
		}

		k.revision++
		stored := want
		stored.Revision = k.revision
		stored.Lease = k.revision
		k.membershipLock = &stored
		k.lockExpires = expires
		if want.Of != nil {
			k.pendingJoin = &stored
		}

		if stops {
			k.restartLock = &stored
		}

		return nil
	})

	if err == nil && at.disk.keys.membershipLock != nil {
		i.Lease = at.disk.keys.membershipLock.Lease
		i.Revision = at.disk.keys.membershipLock.Revision
		i.Left = joiner.Duration(joiner.LockTime)
	}

	return err
}

func revisionOf(i *joiner.Lock) int64 {
	if i == nil {
		return 0
	}
	return i.Revision
}

func (h *host) renew(at *server, i *joiner.Lock) error {
	lease, expires := i.Lease, h.c.now.Add(joiner.LockTime)
	return h.writeKeys(at, requestTimeout, func(k *keys) error {
		if k.membershipLock == nil || k.membershipLock.Lease != lease {
			return errLockLost
		}
		k.lockExpires = expires
		return nil
	})
}

// releaseOrForget deletes the membership lock for StepRelease, and the pending join for StepForget. If the intent of
// the plan is the record of a restart lock, it deletes that lock too.
func (h *host) releaseOrForget(at *server, plan joiner.Plan) error {
	revision := plan.Lock.Revision
	release := plan.Step == joiner.StepRelease
	record := plan.Lock.Record
	return h.writeKeys(at, requestTimeout, func(k *keys) error {
		if record && revisionOf(k.restartLock) == revision {
			k.restartLock = nil
		}
		switch {
		case release && k.membershipLock != nil && k.membershipLock.Revision == revision:
			k.membershipLock = nil
		case !release && k.pendingJoin != nil && k.pendingJoin.Revision == revision:
			k.pendingJoin = nil
		}
		return nil
	})
}

func (h *host) moveLeader(to uint64) error {
	leader := h.c.leader()
	if leader == nil || !h.reaches(leader) {
		return errNotLeader
	}
	leader.node.TransferLeader(to)
	leader.work()
	if !h.waitUntil(requestTimeout, func() bool { s := h.c.leader(); return s != nil && s.id == to }) {
		return errTimeout
	}
	return nil
}

// changeAtAnyMember requests a membership change from the server first. If that server rejects it because the cluster
// is unhealthy, the other witnesses are tried (etcdapi, changeAt).
func (h *host) changeAtAnyMember(first *server, plan joiner.Plan) error {
	if plan.Lock != nil {
		if err := h.renew(first, plan.Lock); err != nil {
			return err
		}
	}
	err := h.change(first, plan)
	for _, a := range h.witnesses[plan.Cluster] {
		if errors.Is(err, simulator.ErrUnhealthy) && a.from != first && a.Member != memberToAvoid(plan) && h.hasQuorum(a.from) {
			err = h.change(a.from, plan)
		}
	}
	return err
}

func (h *host) change(at *server, plan joiner.Plan) error {
	switch {
	case !at.isAnswering():
		return errUnreachable
	case plan.Step == joiner.StepRemove && h.c.now.Sub(h.observeEnd) > removalWindow:
		return errTooLate
	}

	needed, err := h.isStillNeeded(at.memberList(), plan)
	if err != nil || !needed {
		return err
	}

	change, err := h.checkedChange(at, plan)
	if err != nil {
		return err
	}

	h.pause(time.Duration(h.c.random.IntN(100)) * time.Millisecond) // the request is on its way
	if !at.isAnswering() {
		return errUnreachable
	}

	change.ID = h.c.newProposal(nil) // only to get a unique ID
	h.c.changers[change.ID] = changer{h.policy.PeerURLs[0], h.isLeaving, time.Duration(h.policy.DeadAfter), h.observeStart, h.observeEnd, h.lastRemoval}
	if plan.Step == joiner.StepRemove {
		h.lastRemoval = h.c.now
	}

	return h.submit(at, change)
}

// submit makes a server propose a change that has passed its checks, and waits for the result.
func (h *host) submit(at *server, change etcd.ConfChange) error {
	result := at.expectResult(change.ID)
	if !h.awaitLeader(at, changeTimeout) {
		return errTimeout
	}
	if err := at.node.ProposeConfChange(change); err != nil {
		return err
	}
	at.work()
	return h.awaitResult(changeTimeout, result)
}

// awaitLeader waits until a server knows a leader, and reports whether it does. A real server queues a change until
// then (raft, node.run), and loses the change if it exits in the meantime.
func (h *host) awaitLeader(s *server, limit time.Duration) bool {
	since := s.startedAt
	isSameProcess := func() bool { return s.isAnswering() && s.startedAt.Equal(since) }
	knowsLeader := func() bool { return s.node.BasicStatus().Lead != 0 }
	if knowsLeader() {
		return true
	}
	inTime := h.waitUntil(limit, func() bool { return !isSameProcess() || knowsLeader() })
	return inTime && isSameProcess()
}

// isStillNeeded reports whether the change of a plan has yet to be made. It fails if the members have changed since
// the decision (internal/adapter/etcdapi/change.go).
func (h *host) isStillNeeded(list []joiner.Member, plan joiner.Plan) (bool, error) {
	ids := make([]joiner.ID, len(list))
	for i, m := range list {
		ids[i] = m.ID
	}

	isListed := slices.ContainsFunc(list, func(m joiner.Member) bool {
		if plan.Step == joiner.StepAdd {
			return slices.Contains(m.PeerURLs, h.policy.PeerURLs[0])
		}
		alreadyPromoted := plan.Step == joiner.StepPromote && !m.Learner
		return m.ID == plan.Member.ID && !alreadyPromoted
	})

	if isListed == (plan.Step == joiner.StepAdd) {
		return false, nil
	}

	if plan.Seen != nil && !slices.Equal(ids, slices.Sorted(slices.Values(plan.Seen))) {
		return false, errChanged
	}

	return true, nil
}

// checkedChange returns the membership change for a plan, and the error with which etcd rejects it, if any.
func (h *host) checkedChange(at *server, plan joiner.Plan) (etcd.ConfChange, error) {
	switch plan.Step {
	case joiner.StepAdd:
		m := membership.Member{ID: types.ID(h.c.nextID()), PeerURLs: h.policy.PeerURLs, IsLearner: plan.Learner}
		return addChange(m, false), at.checkAdd(m)
	case joiner.StepRemove:
		id := types.ID(plan.Member.ID)
		return etcd.ConfChange{Type: etcd.ConfChangeRemoveNode, NodeID: uint64(id)}, at.checkRemove(id)
	}

	if plan.Step == joiner.StepUpdate {
		m := membership.Member{ID: types.ID(plan.Member.ID), PeerURLs: h.policy.PeerURLs}
		change := addChange(m, false)
		change.Type = etcd.ConfChangeUpdateNode
		return change, nil
	}

	leader := h.c.leader()
	if leader == nil {
		return etcd.ConfChange{}, errNotLeader
	}

	id := types.ID(plan.Member.ID)
	return addChange(membership.Member{ID: id}, true), leader.checkPromote(id)
}
