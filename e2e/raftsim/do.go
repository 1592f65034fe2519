package raftsim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/joiner/simulator"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

var (
	errUnreachable = errors.New("no quorum answers")
	errChanged     = errors.New("the members have changed since the decision")
	errTooLate     = errors.New("the evidence on the member is too old")
	errIntentLost  = errors.New("another host has the intent")
)

// removalWindow is how old the evidence may be when a member is removed (etcdapi, removalWindow).
const removalWindow = 7 * time.Second

// changeTimeout is how long a host waits for a change (etcdapi).
const changeTimeout = 5 * time.Second

// requestTimeout is how long etcd waits for a request to be committed.
const requestTimeout = 7 * time.Second

// Do implements joiner.World, as etcdapi does: it renews the intent, reads a fresh list, and
// asks a server for the change.
func (h *host) Do(_ context.Context, plan joiner.Plan) error {
	err := h.do(plan)
	h.c.follow()
	h.take()
	return err
}

func (h *host) do(plan joiner.Plan) error {
	h.c.changing++
	defer func() { h.c.changing-- }()
	if h.c.registry != nil {
		h.pause(time.Duration(h.c.random.IntN(200)) * time.Millisecond)
	}
	switch url := h.policy.PeerURLs[0]; plan.Step {
	case joiner.StepArchive:
		h.watchArchive(h.c.at(url))
		h.c.archive(url, plan)
		return nil
	case joiner.StepSnapshot:
		return nil
	case joiner.StepRecover:
		s := h.c.at(url)
		if s.disk.recovery == nil {
			return errChanged // the operator has given the plan up
		}
		s.makeAlone(s.disk.recovery.Mark(h.c.now))
		done := *s.disk.recovery
		done.CarriedOut = true
		s.disk.recovery, s.disk.departure = &done, nil
		return nil
	case joiner.StepRecord:
		return h.record(plan)
	case joiner.StepRegister:
		return h.register(*plan.Entry)
	}
	if url := h.policy.PeerURLs[0]; plan.RecordRun {
		h.c.records[url] = spent(h.c.records[url])
	}
	at, lies := h.linear(plan.Cluster, avoided(plan))
	switch {
	case lies:
		defer h.pause(10 * time.Millisecond)
		return h.c.liar.confirms(plan)
	case at == nil:
		return errUnreachable
	}
	switch plan.Step {
	case joiner.StepClaim:
		return h.claim(at, plan.Intent)
	case joiner.StepRelease, joiner.StepForget:
		return h.forget(at, plan)
	case joiner.StepMoveLeader:
		return h.moveLeader(uint64(plan.Member.ID))
	case joiner.StepAdd, joiner.StepPromote, joiner.StepUpdate:
		return h.insist(at, plan)
	case joiner.StepRemove:
		err := h.insist(at, plan)
		if err == nil {
			h.c.registry.forget(*plan.Member)
		}
		return err
	}
	return fmt.Errorf("not simulated: %s", plan.Step)
}

// record writes the founder record. A founder that has lost its disk and hears no member founds
// again: that is the limit of a list (docs/discovery.md). Here its operator is just in time.
func (h *host) record(plan joiner.Plan) error {
	url := h.policy.PeerURLs[0]
	noSignOfMembers := !h.heard && !h.hung
	wouldFoundAgain := h.c.ran[url] && noSignOfMembers
	if r := h.c.registry; r == nil || (r.list && wouldFoundAgain) {
		h.c.registry = nil // -initial-cluster-state=existing
		return errChanged
	}
	if s := h.c.at(url); s != nil { // its WAL is set aside
		if !h.disk().Unused {
			h.c.fault("member %x bootstraps again, and forgets its log", s.id)
		}
		h.c.drop(url)
	}
	id, err := joiner.ParseID(plan.Entry.Key)
	h.c.records[url] = &joiner.Record{Token: token, MemberID: id}
	return err
}

// register registers this host, and records that the service acknowledged it.
func (h *host) register(e joiner.Entry) error {
	err := h.c.registry.register(e)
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

// linear returns a witness of a cluster that answers a linearizable read, if possible the
// leader, or nil. The member to avoid comes last. It reports whether the liar answers first.
func (h *host) linear(cluster, avoid joiner.ID) (at *server, lies bool) {
	order := slices.Clone(h.reporters[cluster])
	slices.SortStableFunc(order, func(a, b *answer) int { return compare(a.Member == avoid, b.Member == avoid) })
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

// hasQuorum reports whether a server answers a linearizable read of this host.
func (h *host) hasQuorum(s *server) bool {
	return s != nil && s.answers() && h.reaches(s) && !s.isLearner() && h.reads(s, time.Second)
}

// avoided returns the member that should not get the request of a plan, or zero.
func avoided(plan joiner.Plan) joiner.ID {
	if plan.Step == joiner.StepRemove || plan.Step == joiner.StepPromote {
		return plan.Member.ID
	}
	return 0
}

// compare sorts what is not so first.
func compare(one, other bool) int {
	switch {
	case one == other:
		return 0
	case one:
		return 1
	}
	return -1
}

func (h *host) claim(at *server, i *joiner.Intent) error {
	if i.Lease != 0 {
		return h.renew(at, i)
	}
	want, expires := *i, h.c.now.Add(joiner.IntentTime)
	stops := want.Purpose == joiner.ToStop
	if s := h.c.byID(uint64(want.Member)); stops && s != nil {
		want.Process = s.since.UnixMilli()
	}
	err := h.apply(at, requestTimeout, func(k *keys) error {
		if revisionOf(k.intent) != want.Revision || stops && revisionOf(k.hold) != want.HoldRevision {
			return errIntentLost
		}
		k.revision++
		stored := want
		stored.Revision, stored.Lease = k.revision, k.revision
		k.intent, k.expires = &stored, expires
		if want.Of != nil {
			k.begun = &stored
		}
		if stops {
			k.hold = &stored
		}
		return nil
	})
	if err == nil && at.disk.keys.intent != nil {
		i.Lease, i.Revision, i.Left = at.disk.keys.intent.Lease, at.disk.keys.intent.Revision, joiner.Duration(joiner.IntentTime)
	}
	return err
}

func revisionOf(i *joiner.Intent) int64 {
	if i == nil {
		return 0
	}
	return i.Revision
}

func (h *host) renew(at *server, i *joiner.Intent) error {
	lease, expires := i.Lease, h.c.now.Add(joiner.IntentTime)
	return h.apply(at, requestTimeout, func(k *keys) error {
		if k.intent == nil || k.intent.Lease != lease {
			return errIntentLost
		}
		k.expires = expires
		return nil
	})
}

func (h *host) forget(at *server, plan joiner.Plan) error {
	revision, release := plan.Intent.Revision, plan.Step == joiner.StepRelease
	record := plan.Intent.Record
	return h.apply(at, requestTimeout, func(k *keys) error {
		if record && revisionOf(k.hold) == revision {
			k.hold = nil
		}
		switch {
		case release && k.intent != nil && k.intent.Revision == revision:
			k.intent = nil
		case !release && k.begun != nil && k.begun.Revision == revision:
			k.begun = nil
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
	if !h.until(requestTimeout, func() bool { s := h.c.leader(); return s != nil && s.id == to }) {
		return errTimeout
	}
	return nil
}

// insist asks the other members for a change if one calls the cluster unhealthy (etcdapi, changeAt).
func (h *host) insist(first *server, plan joiner.Plan) error {
	if plan.Intent != nil {
		if err := h.renew(first, plan.Intent); err != nil {
			return err
		}
	}
	err := h.change(first, plan)
	for _, a := range h.reporters[plan.Cluster] {
		if errors.Is(err, simulator.ErrUnhealthy) && a.from != first && a.Member != avoided(plan) && h.hasQuorum(a.from) {
			err = h.change(a.from, plan)
		}
	}
	return err
}

func (h *host) change(at *server, plan joiner.Plan) error {
	switch {
	case !at.answers():
		return errUnreachable
	case plan.Step == joiner.StepRemove && h.c.now.Sub(h.looked) > removalWindow:
		return errTooLate
	}
	open, err := h.open(at.list(), plan)
	if err != nil || !open {
		return err
	}
	change, err := h.admitted(at, plan)
	if err != nil {
		return err
	}
	h.pause(time.Duration(h.c.random.IntN(100)) * time.Millisecond) // the request is on its way
	if !at.answers() {
		return errUnreachable
	}
	change.ID = h.c.propose(nil) // a number of its own
	h.c.changers[change.ID] = changer{h.policy.PeerURLs[0], h.leaves, time.Duration(h.policy.DeadAfter), h.began, h.looked, h.removed}
	if plan.Step == joiner.StepRemove {
		h.removed = h.c.now
	}
	return h.submit(at, change)
}

// submit lets a server propose a change that it has admitted, and waits for the result.
func (h *host) submit(at *server, change etcd.ConfChange) error {
	result := at.expect(change.ID)
	if !h.led(at, changeTimeout) {
		return errTimeout
	}
	if err := at.node.ProposeConfChange(change); err != nil {
		return err
	}
	at.work()
	return h.wait(changeTimeout, result)
}

// led waits until a server knows a leader. It holds a change until then (raft, node.run), and forgets
// it if it ends.
func (h *host) led(s *server, limit time.Duration) bool {
	since := s.since
	same := func() bool { return s.answers() && s.since.Equal(since) }
	led := func() bool { return s.node.BasicStatus().Lead != 0 }
	return led() || h.until(limit, func() bool { return !same() || led() }) && same()
}

// open reports whether the change is still needed (etcdapi/change.go).
func (h *host) open(list []joiner.Member, plan joiner.Plan) (bool, error) {
	ids := make([]joiner.ID, len(list))
	for i, m := range list {
		ids[i] = m.ID
	}
	there := slices.ContainsFunc(list, func(m joiner.Member) bool {
		if plan.Step == joiner.StepAdd {
			return slices.Contains(m.PeerURLs, h.policy.PeerURLs[0])
		}
		return m.ID == plan.Member.ID && (plan.Step != joiner.StepPromote || m.Learner)
	})
	if there == (plan.Step == joiner.StepAdd) {
		return false, nil
	}
	if plan.Seen != nil && !slices.Equal(ids, slices.Sorted(slices.Values(plan.Seen))) {
		return false, errChanged
	}
	return true, nil
}

// admitted returns the change if the server admits it.
func (h *host) admitted(at *server, plan joiner.Plan) (etcd.ConfChange, error) {
	switch plan.Step {
	case joiner.StepAdd:
		m := membership.Member{ID: types.ID(h.c.nextID()), RaftAttributes: membership.RaftAttributes{PeerURLs: h.policy.PeerURLs, IsLearner: plan.Learner}}
		return addition(m, false), at.mayAdd(m)
	case joiner.StepRemove:
		id := types.ID(plan.Member.ID)
		return etcd.ConfChange{Type: etcd.ConfChangeRemoveNode, NodeID: uint64(id)}, at.mayRemove(id)
	}
	if plan.Step == joiner.StepUpdate {
		m := membership.Member{ID: types.ID(plan.Member.ID), RaftAttributes: membership.RaftAttributes{PeerURLs: h.policy.PeerURLs}}
		change := addition(m, false)
		change.Type = etcd.ConfChangeUpdateNode
		return change, nil
	}
	leader := h.c.leader()
	if leader == nil {
		return etcd.ConfChange{}, errNotLeader
	}
	id := types.ID(plan.Member.ID)
	return addition(membership.Member{ID: id}, true), leader.mayPromote(id)
}
