package raftsim

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/joiner"
)

// disaster destroys the disks of most hosts, but not that of s. An operator then recovers the cluster as
// docs/disaster.md describes.
func (h *history) disaster(s *server) { h.loseMostDisks(s, h.recover) }

// rivals is like disaster, but with two operators. Each knows of one surviving disk, and believes that all others are
// lost.
func (h *history) rivals(s *server) {
	h.healNetwork() // otherwise neither recovery could detect the other
	h.loseMostDisks(s, h.recoverTwice, "crash", "freeze")
}

// loseMostDisks destroys most disks, and then runs an operator's response. Until the operator has finished, only the
// given events can happen, or all events if none is given.
func (h *history) loseMostDisks(s *server, then func(*host), allowedEvents ...string) {
	all := slices.Clone(h.c.servers)
	if _, next := s.disk.memberLists(); h.hasStaticList() || h.recovering || s == h.givenUp || !s.knowsAddressOf(s) || len(all) < 2 || s.isRemoved() || !hasMember(next, s.id) {
		return
	}

	first, left := slices.Index(all, s), max((len(all)-1)/2, 1)
	all = slices.Concat(all[first:], all[:first])
	if !slices.ContainsFunc(all[:left], (*server).recoverable) && (h.c.registry == nil || len(all)-left+h.countLostInitialMembers() > h.size-quorum(h.size)) {
		return // there would be nothing to recover from, and too few initial members to bootstrap
	}

	h.justLost = all[left:]
	for _, other := range h.justLost {
		h.logf("the disk of %s is lost", other.name)
		h.lostServers = append(h.lostServers, other)
		h.c.loseDisk(other.url)
	}

	h.recovering, h.mayRun, h.lossAccepted, h.allowedEvents = true, []string{"none"}, false, allowedEvents
	h.c.Go(func() {
		operator := h.host(URL(90))
		h.stopAll(operator)
		h.configuredSize = min(h.configuredSize, h.size) // the size that is stored in the cluster may be lost
		h.awaitOperator()
		then(operator)
		h.recovering, h.mayRun, h.allowedEvents = false, nil, nil
	})
}

// countLostInitialMembers returns how many initial members have lost their data or never had any. A forged registration
// counts as one.
func (h *history) countLostInitialMembers() (n int) {
	for _, url := range h.hostURLs {
		if r := h.c.records[url]; h.c.serverAt(url) == nil && (r == nil || r.Spent) {
			n++
		}
	}
	if h.token && h.c.registry.has(URL(forged)) {
		n++
	}
	return n
}

// recoverable reports whether a cluster can be recovered from the data of a server. Its log must contain more than the
// entries of the bootstrap, and must not end with the server's own removal.
func (s *server) recoverable() bool {
	term, _ := s.disk.lastEntry()
	return term > 1 && !isRemoved(s.survivor())
}

// isRemoved reports whether a survivor is missing from the member list at the end of its own log.
func isRemoved(s recovery.Survivor) bool {
	last := s.Members
	if s.Next != nil {
		last = s.Next
	}
	return !hasMember(last, uint64(s.Member))
}

// recover simulates an operator who recovers the cluster. If "recover apply" does not complete, the operator follows
// the hints: stop etcd on all hosts, and then make a new plan, or continue with a plan that has already begun.
func (h *history) recover(o *host) {
	var plan recovery.Plan
	for o.ctx.Err() == nil {
		if !h.begun(plan) {
			var needed bool
			if plan, needed = h.makePlan(h.files()); !needed {
				return
			}
			h.checkChosenLog(h.c.serverAt(h.chosen(plan)))
		}
		url := h.chosen(plan)
		h.mayRun = []string{url}
		if h.apply(o, plan, url) {
			h.joinOthers(o, plan)
			return
		}
		h.c.liar = nil
		h.stopAll(o)
	}
}

// begun reports whether the chosen host has recorded that it has begun this plan.
func (h *history) begun(plan recovery.Plan) bool {
	s := h.c.byID(uint64(plan.Chosen.Member))
	return s != nil && s.disk.recovery != nil && s.disk.recovery.Plan == plan.ID
}

// outdated reports whether the data of the chosen host has changed before a plan was begun.
func (h *history) outdated(plan recovery.Plan) bool {
	s := h.c.byID(uint64(plan.Chosen.Member))
	return s != nil && !h.acceptsWrites(plan) && !h.begun(plan) && !plan.Chosen.SameData(s.survivor())
}

// recoverTwice simulates two operators who recover the cluster at the same time. If both are refused in the end, one of
// them gives up.
func (h *history) recoverTwice(o *host) {
	files := slices.DeleteFunc(h.files(), func(s recovery.Survivor) bool { return isRemoved(s) || s.LastTerm == 1 })
	if len(files) < 2 {
		h.recover(o)
		return
	}

	one, _ := h.makePlan(files[:1])
	two, _ := h.makePlan(files[1:2])
	if one.ID == "" || two.ID == "" {
		return
	}

	h.mayRun = []string{h.chosen(one), h.chosen(two)}
	if !leaves(one, h.mayRun[1]) || !leaves(two, h.mayRun[0]) { // the recoveries could not detect each other (docs/disaster.md)
		h.recover(o)
		return
	}

	h.logf("two operators recover %s and %s", one.Chosen.Name, two.Chosen.Name)
	ended := false
	h.c.Go(func() {
		other := h.host(URL(91))
		h.apply(other, two, h.mayRun[1])
		ended = true
	})

	h.apply(o, one, h.mayRun[0])
	h.c.await(time.Hour, func() bool { return ended })
	switch first, second := h.acceptsWrites(one), h.acceptsWrites(two); {
	case first && second:
		h.c.violation("two recoveries of one cluster succeed")
	case second:
		one, two = two, one
	}

	h.settle(o, one, two)
}

// acceptsWrites reports whether the chosen member accepts writes as a result of this plan, even if "recover apply"
// could not observe that. The member may have joined the cluster of the other plan instead.
func (h *history) acceptsWrites(plan recovery.Plan) bool {
	s := h.c.byID(uint64(plan.Chosen.Member))
	return s != nil && !s.disk.keys.alarm && s.disk.keys.marker != nil && s.disk.keys.marker.Plan == plan.ID
}

// leaves reports whether a plan leaves a member at this peer URL behind.
func leaves(plan recovery.Plan, url string) bool {
	return slices.ContainsFunc(plan.Barred, func(m recovery.Member) bool { return slices.Contains(m.PeerURLs, url) })
}

// settle stops the etcd of the recovery that is abandoned, and completes the other recovery.
func (h *history) settle(o *host, keep, leave recovery.Plan) {
	kept, left := h.chosen(keep), h.chosen(leave)
	h.mayRun = []string{kept}
	joined := h.c.byID(uint64(leave.Chosen.Member)) == nil // it has joined the cluster of the other plan by itself
	if !joined {
		h.stopEtcd(left)
		if host := h.busy[left]; host != nil { // it may be about to start etcd
			host.cancel()
		}
	}

	for !h.acceptsWrites(keep) || h.begun(keep) {
		if !h.apply(o, keep, kept) {
			if h.stopAll(o); !h.acceptsWrites(keep) && !h.begun(keep) && !h.begun(leave) {
				h.recover(o) // the two members may have formed a quorum, which has changed their data
				return
			}
			if h.outdated(keep) { // a new plan would be refused, with the hint to continue the other one
				h.settle(o, leave, keep)
				return
			}
			h.mayRun = []string{kept}
		}
		if o.ctx.Err() != nil {
			return
		}
	}

	h.mayRun = nil
	if !joined {
		h.givenUp = h.c.serverAt(left)
		h.run(left, "is repaired by the operator", (*host).repair)
	}

	h.joinOthers(o, keep)
}

// joinOthers makes the other hosts join the recovered cluster. Half of those that lost their disks stay down until the
// faults end, so that an old disk can come back first. The operator repairs the hosts that still have their old data,
// because otherwise they could start while no recovered member answers (docs/disaster.md, "This protection has a gap").
func (h *history) joinOthers(o *host, plan recovery.Plan) {
	h.mayRun = nil
	for _, s := range plan.Survivors {
		if at := h.c.byID(uint64(s.Member)); at != nil && at.url != h.chosen(plan) {
			h.apply(o, plan, at.url)
		}
	}

	for _, url := range h.hostURLs {
		if s := h.c.serverAt(url); s != nil && (hasMember(plan.Barred, s.id) || s.former()) {
			h.run(url, "is repaired by the operator", (*host).repair)
			continue
		}
		if h.c.serverAt(url) != nil || h.c.random.IntN(2) == 0 {
			h.boot(url, "joins the recovered cluster")
		}
	}
}

// chosen returns the current peer URL of the host that a plan has chosen, which may have changed its address.
func (h *history) chosen(plan recovery.Plan) string {
	if s := h.c.byID(uint64(plan.Chosen.Member)); s != nil {
		return s.url
	}
	list := slices.Concat(plan.Chosen.Members, plan.Chosen.Next)
	return list[slices.IndexFunc(list, func(m recovery.Member) bool { return m.ID == plan.Chosen.Member })].PeerURLs[0]
}

// stopAll stops etcd and elastic-etcd on all hosts.
func (h *history) stopAll(o *host) {
	h.logf("the operator stops etcd on all hosts")
	h.mayRun = []string{"none"}
	for _, host := range h.busy {
		host.cancel()
	}
	o.waitUntil(time.Minute, func() bool { return len(h.busy) == 0 })
	for _, s := range h.c.servers {
		s.node = nil
	}
}

func (h *history) files() (files []recovery.Survivor) {
	for _, s := range h.c.servers {
		files = append(files, s.survivor())
	}
	return files
}

// makePlan simulates "recover plan". If the plan is refused, the operator does what the hint says.
func (h *history) makePlan(files []recovery.Survivor) (plan recovery.Plan, needed bool) {
	var o recovery.Options
	for {
		plan, err := recovery.Choose(files, o)
		refused := (*recovery.Refusal)(nil)
		if !errors.As(err, &refused) {
			h.logf("recover plan: %s has the newest data", plan.Chosen.Name)
			return plan, true
		}
		h.logf("recover plan: %s: %s", refused.Reason, refused.Text)
		switch {
		case refused.Reason == recovery.MemberMissing:
			_, lost, _ := strings.Cut(refused.Hint, "--lost=")
			o.Lost = strings.Split(lost, ",")
		case refused.Reason == recovery.OnlyLearner:
			o.Learner = true
		case refused.Reason == recovery.MemberRemoved && len(files) > 1:
			files = slices.DeleteFunc(files, isRemoved)
		case refused.Reason == recovery.QuorumSurvives, refused.Reason == recovery.NeverLed:
			return plan, false
		default:
			h.c.violation("no plan: %s: %s", refused.Reason, refused.Text)
			return plan, false
		}
	}
}

// checkChosenLog checks that the log of the chosen survivor contains every acknowledged write that any survivor has.
// Survivors that were removed from the cluster are ignored, because etcd does not start on their data, as the plan
// explains.
func (h *history) checkChosenLog(chosen *server) {
	kept := h.c.writes(chosen.disk)
	for _, s := range h.c.servers {
		if isRemoved(s.survivor()) {
			continue
		}
		for _, n := range h.c.writes(s.disk) {
			if !slices.Contains(kept, n) && slices.Contains(h.client.acknowledged, n) {
				h.c.violation("the recovery loses the acknowledged write %d, which survivor %x has", n, s.id)
				return
			}
		}
	}
}

// acceptLostWrites accepts that a recovered cluster lacks the writes that were only on the lost disks. It does so only
// once for each disaster.
func (h *history) acceptLostWrites(s *server) {
	if h.lossAccepted {
		return
	}
	h.lossAccepted = true
	clear(h.c.applied) // old members that were not fenced off may have written until now (docs/disaster.md)
	kept := h.c.writes(s.disk)
	h.client.lastRead = nil
	h.client.acknowledged = slices.DeleteFunc(h.client.acknowledged, func(n int) bool { return !slices.Contains(kept, n) })
}

// apply runs "recover apply" on a host, and runs it again if it is killed.
func (h *history) apply(o *host, plan recovery.Plan, url string) (done bool) {
	on := *o
	on.policy, on.witnesses = h.host(url).policy, map[joiner.ID][]*answer{}
	r := recoveryRun{host: &on, plan: plan, startUnit: func() { h.boot(url, "starts its etcd") }, beforeWrites: h.acceptLostWrites}
	for !on.runUnlessKilled(func(*host) { done = r.run() == nil }) {
		on.pause(time.Second)
	}
	return done
}

// comesBack boots a host with an old disk that was considered lost. It does so only if the recovered cluster can answer
// that host, because nothing can protect against it before then (docs/disaster.md). Half of these hosts have no
// permission to read the recovery marker.
func (h *history) comesBack(s *server) {
	if h.mayRun == nil && s.disk.keys.marker != nil && s.isAnswering() && len(h.c.isolated)+len(h.c.minoritySide) == 0 && len(h.lostServers) > 0 {
		if h.event.at%2 == 0 {
			h.c.troubles[h.lostServers[0].url] = noReadPermission
		}
		h.comeBack(h.lostServers[0])
	}
}

// undo brings back all hosts whose disks were considered lost, while the operator is about to recover the cluster
// without them. It does nothing if one of them is a quorum by itself, because that host would accept writes
// immediately, which only the operator can prevent (docs/disaster.md, "This protection has a gap").
func (h *history) undo(*server) {
	if h.mayRun == nil || h.lossAccepted || slices.ContainsFunc(h.justLost, func(s *server) bool { return len(voters(s)) == 1 }) {
		return
	}
	h.healNetwork()
	h.allowedEvents = []string{"crash", "freeze"}
	for _, old := range h.justLost {
		h.comeBack(old)
	}
}

func (h *history) comeBack(old *server) {
	if h.c.serverAt(old.url) != nil || h.busy[old.url] != nil || !slices.Contains(h.hostURLs, old.url) {
		return
	}
	h.lostServers = slices.DeleteFunc(h.lostServers, func(s *server) bool { return s == old })
	h.c.servers = append(h.c.servers, old)
	if h.mayRun != nil {
		h.mayRun = append(h.mayRun, old.url)
	}
	h.boot(old.url, "comes back with its old disk")
}
