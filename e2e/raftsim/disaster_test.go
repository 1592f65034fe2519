package raftsim

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/recovery"
)

// disaster takes the disks of most hosts, but not that of one server, and lets an operator
// recover the cluster as docs/disaster.md says.
func (h *history) disaster(s *server) { h.strike(s, h.recover) }

// rivals is disaster with two operators. Each knows one disk, and believes that all others are lost.
func (h *history) rivals(s *server) {
	h.wholeNetwork() // without it, neither can find the other
	h.strike(s, h.recoverTwice, "crash", "freeze")
}

// strike takes most disks, and lets an operator do something. Until then, only calm events happen,
// or all if none is named.
func (h *history) strike(s *server, then func(*host), calm ...string) {
	all := slices.Clone(h.c.servers)
	if _, next := s.disk.memberLists(); h.listed() || h.operates || s == h.givenUp || !s.knowsAddressOf(s) || len(all) < 2 || s.isRemoved() || !hasMember(next, s.id) {
		return
	}
	first, left := slices.Index(all, s), max((len(all)-1)/2, 1)
	all = slices.Concat(all[first:], all[:first])
	if !slices.ContainsFunc(all[:left], (*server).recoverable) && (h.c.registry == nil || len(all)-left+h.spent() > h.size-quorum(h.size)) {
		return // nothing would be left to recover, and too few founders
	}
	h.justLost = all[left:]
	for _, other := range h.justLost {
		h.note("the disk of %s is lost", other.name)
		h.attic = append(h.attic, other)
		h.c.loseDisk(other.url)
	}
	h.operates, h.kept, h.forgiven, h.calm = true, []string{"none"}, false, calm
	h.c.Go(func() {
		operator := h.host(URL(90))
		h.stopAll(operator)
		h.inFiles = min(h.inFiles, h.size) // the size in the cluster may be lost
		h.awaitOperator()
		then(operator)
		h.operates, h.kept, h.calm = false, nil, nil
	})
}

// spent returns how many founders have lost their data or never had any, also forged ones.
func (h *history) spent() (n int) {
	for _, url := range h.homes {
		if r := h.c.records[url]; h.c.serverAt(url) == nil && (r == nil || r.Spent) {
			n++
		}
	}
	if h.token && h.c.registry.has(URL(forged)) {
		n++
	}
	return n
}

// recoverable reports whether a cluster can be recovered from the data of a server: its log has more
// than what its founders wrote, and does not end with its own removal.
func (s *server) recoverable() bool {
	term, _ := s.disk.lastEntry()
	return term > 1 && !isRemoved(s.survivor())
}

// isRemoved reports whether the log of a survivor ends without its own member.
func isRemoved(s recovery.Survivor) bool {
	last := s.Members
	if s.Next != nil {
		last = s.Next
	}
	return !hasMember(last, uint64(s.Member))
}

// recover is what an operator does. If recover apply does not end, the hints say to stop all etcds
// and to plan again, or to go on with a plan that was begun.
func (h *history) recover(o *host) {
	var plan recovery.Plan
	for o.ctx.Err() == nil {
		if !h.begun(plan) {
			var needed bool
			if plan, needed = h.choose(h.files()); !needed {
				return
			}
			h.hasAll(h.c.serverAt(h.chosen(plan)))
		}
		url := h.chosen(plan)
		h.kept = []string{url}
		if h.apply(o, plan, url) {
			h.joinOthers(o, plan)
			return
		}
		h.c.liar = nil
		h.stopAll(o)
	}
}

// begun reports whether the chosen host has the record of a plan.
func (h *history) begun(plan recovery.Plan) bool {
	s := h.c.byID(uint64(plan.Chosen.Member))
	return s != nil && s.disk.recovery != nil && s.disk.recovery.Plan == plan.ID
}

// outdated reports whether the data of the chosen host has changed before a plan was begun.
func (h *history) outdated(plan recovery.Plan) bool {
	s := h.c.byID(uint64(plan.Chosen.Member))
	return s != nil && !h.took(plan) && !h.begun(plan) && !plan.Chosen.SameData(s.survivor())
}

// recoverTwice is what two operators do at once. If both are refused in the end, one gives up.
func (h *history) recoverTwice(o *host) {
	files := slices.DeleteFunc(h.files(), func(s recovery.Survivor) bool { return isRemoved(s) || s.LastTerm == 1 })
	if len(files) < 2 {
		h.recover(o)
		return
	}
	one, _ := h.choose(files[:1])
	two, _ := h.choose(files[1:2])
	if one.ID == "" || two.ID == "" {
		return
	}
	h.kept = []string{h.chosen(one), h.chosen(two)}
	if !leaves(one, h.kept[1]) || !leaves(two, h.kept[0]) { // they cannot find each other (docs/disaster.md)
		h.recover(o)
		return
	}
	h.note("two operators recover %s and %s", one.Chosen.Name, two.Chosen.Name)
	ended := false
	h.c.Go(func() {
		other := h.host(URL(91))
		h.apply(other, two, h.kept[1])
		ended = true
	})
	h.apply(o, one, h.kept[0])
	h.c.await(time.Hour, func() bool { return ended })
	switch first, second := h.took(one), h.took(two); {
	case first && second:
		h.c.violation("two recoveries of one cluster succeed")
	case second:
		one, two = two, one
	}
	h.settle(o, one, two)
}

// took reports whether the chosen member takes writes as a plan says, also if recover apply could not
// see that. It may have joined the cluster of the other plan instead.
func (h *history) took(plan recovery.Plan) bool {
	s := h.c.byID(uint64(plan.Chosen.Member))
	return s != nil && !s.disk.keys.alarm && s.disk.keys.marker != nil && s.disk.keys.marker.Plan == plan.ID
}

// leaves reports whether a plan leaves a member at this peer URL behind.
func leaves(plan recovery.Plan, url string) bool {
	return slices.ContainsFunc(plan.Barred, func(m recovery.Member) bool { return slices.Contains(m.PeerURLs, url) })
}

// settle stops the etcd of the recovery that is given up, and ends the other one.
func (h *history) settle(o *host, keep, leave recovery.Plan) {
	kept, left := h.chosen(keep), h.chosen(leave)
	h.kept = []string{kept}
	joined := h.c.byID(uint64(leave.Chosen.Member)) == nil // the cluster of the other plan, by itself
	if !joined {
		h.end(left)
		if host := h.busy[left]; host != nil { // it may be about to start etcd
			host.cancel()
		}
	}
	for !h.took(keep) || h.begun(keep) {
		if !h.apply(o, keep, kept) {
			if h.stopAll(o); !h.took(keep) && !h.begun(keep) && !h.begun(leave) {
				h.recover(o) // the two may have been a quorum, and their data has changed
				return
			}
			if h.outdated(keep) { // a new plan would be told to go on with the other one
				h.settle(o, leave, keep)
				return
			}
			h.kept = []string{kept}
		}
		if o.ctx.Err() != nil {
			return
		}
	}
	h.kept = nil
	if !joined {
		h.givenUp = h.c.serverAt(left)
		h.run(left, "is repaired by the operator", (*host).repair)
	}
	h.joinOthers(o, keep)
}

// joinOthers lets other hosts join the recovered cluster. Half of those that lost their disks stay
// down until the faults end, so that an old disk can come back first. The operator repairs those
// that have their old data: left alone, they could start while no recovered member answers
// (docs/disaster.md, "This protection has a gap").
func (h *history) joinOthers(o *host, plan recovery.Plan) {
	h.kept = nil
	for _, s := range plan.Survivors {
		if at := h.c.byID(uint64(s.Member)); at != nil && at.url != h.chosen(plan) {
			h.apply(o, plan, at.url)
		}
	}
	for _, url := range h.homes {
		if s := h.c.serverAt(url); s != nil && (hasMember(plan.Barred, s.id) || s.former()) {
			h.run(url, "is repaired by the operator", (*host).repair)
			continue
		}
		if h.c.serverAt(url) != nil || h.c.random.IntN(2) == 0 {
			h.boot(url, "joins the recovered cluster")
		}
	}
}

// chosen returns the peer URL of the host that a plan has chosen. It may have moved.
func (h *history) chosen(plan recovery.Plan) string {
	if s := h.c.byID(uint64(plan.Chosen.Member)); s != nil {
		return s.url
	}
	list := slices.Concat(plan.Chosen.Members, plan.Chosen.Next)
	return list[slices.IndexFunc(list, func(m recovery.Member) bool { return m.ID == plan.Chosen.Member })].PeerURLs[0]
}

// stopAll stops etcd and elastic-etcd on all hosts.
func (h *history) stopAll(o *host) {
	h.note("the operator stops etcd on all hosts")
	h.kept = []string{"none"}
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

// choose plans. If the plan is refused, the operator does what the hint says.
func (h *history) choose(files []recovery.Survivor) (plan recovery.Plan, needed bool) {
	var o recovery.Options
	for {
		plan, err := recovery.Choose(files, o)
		refused := (*recovery.Refusal)(nil)
		if !errors.As(err, &refused) {
			h.note("recover plan: %s has the newest data", plan.Chosen.Name)
			return plan, true
		}
		h.note("recover plan: %s: %s", refused.Reason, refused.Text)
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

// hasAll wants that the log of the chosen survivor has each acknowledged write that any survivor
// has. One that was removed does not count: etcd does not start on its data, as the plan says.
func (h *history) hasAll(chosen *server) {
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

// forgive accepts that a recovered cluster lacks the writes that only lost disks had, once.
func (h *history) forgive(s *server) {
	if h.forgiven {
		return
	}
	h.forgiven = true
	clear(h.c.applied) // old members that were not kept off may have written until now (docs/disaster.md)
	kept := h.c.writes(s.disk)
	h.client.lastRead = nil
	h.client.acknowledged = slices.DeleteFunc(h.client.acknowledged, func(n int) bool { return !slices.Contains(kept, n) })
}

// apply runs recover apply on a host, again after it was killed.
func (h *history) apply(o *host, plan recovery.Plan, url string) (done bool) {
	on := *o
	on.policy, on.witnesses = h.host(url).policy, map[joiner.ID][]*answer{}
	r := recoveryRun{host: &on, plan: plan, startUnit: func() { h.boot(url, "starts its etcd") }, beforeWrites: h.forgive}
	for !on.runUnlessKilled(func(*host) { done = r.run() == nil }) {
		on.pause(time.Second)
	}
	return done
}

// comesBack boots a host whose old disk counted as lost. It does so once the recovered
// cluster answers it: nothing can help before that (docs/disaster.md). Half of them may not read
// the mark.
func (h *history) comesBack(s *server) {
	if h.kept == nil && s.disk.keys.marker != nil && s.isAnswering() && len(h.c.isolated)+len(h.c.minoritySide) == 0 && len(h.attic) > 0 {
		if h.event.at%2 == 0 {
			h.c.troubles[h.attic[0].url] = noReadPermission
		}
		h.comeBack(h.attic[0])
	}
}

// undo lets all hosts come back whose disks counted as lost, while the operator is about to
// recover the cluster without them. One that is a quorum alone takes writes at once, which only the
// operator can prevent (docs/disaster.md, "This protection has a gap").
func (h *history) undo(*server) {
	if h.kept == nil || h.forgiven || slices.ContainsFunc(h.justLost, func(s *server) bool { return len(voters(s)) == 1 }) {
		return
	}
	h.wholeNetwork()
	h.calm = []string{"crash", "freeze"}
	for _, old := range h.justLost {
		h.comeBack(old)
	}
}

func (h *history) comeBack(old *server) {
	if h.c.serverAt(old.url) != nil || h.busy[old.url] != nil || !slices.Contains(h.homes, old.url) {
		return
	}
	h.attic = slices.DeleteFunc(h.attic, func(s *server) bool { return s == old })
	h.c.servers = append(h.c.servers, old)
	if h.kept != nil {
		h.kept = append(h.kept, old.url)
	}
	h.boot(old.url, "comes back with its old disk")
}
