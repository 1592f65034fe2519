package risk

// These rules are about the members that are down, and those that this host cannot reach. That this host fails
// to connect does not show that a member is down, so it is never the reason to start, evict or recover.

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// contact is the evidence on whether a member runs.
type contact struct {
	joiner.Member
	host.Obstacle      // at its client port; zero if there is none
	answers       bool // at its client port
	stopped       bool // all its ports refuse connections, or this host has its data and no etcd
	lost          bool // the leader, or else each member that answers, is without it
	down          bool
}

func (f Facts) contact(m joiner.Member) contact {
	s := f.Status
	c := contact{Member: m, answers: m.Health.Reached != "" && !slices.Contains(m.PeerURLs, m.Health.Reached)}
	atPeerPort := f.obstacleAt(m.PeerURLs)
	if !c.answers {
		c.Obstacle = f.obstacleAt(m.ClientURLs)
	}
	if mayWait := !s.Quorum && c.Hangs; s.Takes(m) && !mayWait { // a starting etcd serves only its peer port until it has a quorum
		return c
	}
	c.Obstacle = cmp.Or(c.Obstacle, atPeerPort)
	connected := s.Quorum && m.ID == s.Cluster.Leader
	for _, v := range f.Vitals {
		connected = connected || v.Peers[m.ID].Connected
	}
	leaderKnows := s.Quorum && s.Cluster.ProgressUnknown == ""
	mayBeDown := m.Health.Reached == "" && !connected
	hasNoProcess := m.ID == f.Disk.MemberID && !f.Disk.Running && c.MayBeDown
	c.stopped = mayBeDown && (m.Health.Refused || (c.Refused && atPeerPort.Refused) || hasNoProcess)
	c.lost = leaderKnows || (mayBeDown && len(f.Vitals) > 0)
	takesPart := connected && f.HasLeader() // a connection to a paused etcd stays open
	c.down = c.answers || c.stopped || c.lost || (!takesPart && (c.Hangs || atPeerPort.MayBeDown))
	return c
}

func (f Facts) obstacleAt(urls []string) host.Obstacle {
	for _, failure := range f.Failures {
		if o, found := host.ObstacleOf(failure, f.HasSecret); found && slices.Contains(urls, failure.URL) {
			return o
		}
	}
	return host.Obstacle{}
}

// HasLeader reports whether the cluster has a leader, also if this host reaches too few members to confirm it.
// If most answer and confirm none, their word does not count: members whose disks stall keep their leader.
func (f Facts) HasLeader() bool {
	for _, v := range f.Vitals {
		if v.HasLeader && len(f.Vitals) <= f.Status.Voters/2 {
			return true
		}
	}
	return f.Status.Quorum
}

// QuorumLost reports whether so many voters are stopped, or say that they have no leader, that the rest cannot
// be a quorum. A voter that is merely silent may be part of one, on the other side of a network partition.
func (f Facts) QuorumLost() bool {
	voters, out := f.voters(), 0
	for _, c := range voters {
		if v, answered := f.Vitals[c.ID]; c.stopped || (answered && !v.HasLeader) {
			out++
		}
	}
	return !f.HasLeader() && out > 0 && 2*out >= len(voters)
}

func (f Facts) voters() (all []contact) {
	for _, m := range f.listed() {
		if !m.Learner {
			all = append(all, f.contact(m))
		}
	}
	return all
}

func quorum(f Facts) (all []Risk) {
	s, voters := f.Status, f.voters()
	down := slices.DeleteFunc(slices.Clone(voters), func(c contact) bool { return !c.down })
	oneAnswers := slices.ContainsFunc(voters, func(c contact) bool { return c.answers })
	tooManyDown := len(down) > 0 && 2*len(down) >= len(voters)
	isUnexplained := f.Silent && !slices.ContainsFunc(voters, func(c contact) bool { return c.Reason != "" })
	if !f.HasLeader() && (oneAnswers || tooManyDown || isUnexplained) {
		return append(f.noQuorum(down), f.unreachable(voters)...)
	}
	urgency := Soon
	if s.Tolerance < 1 {
		urgency = Now
	}
	for _, c := range down {
		text := fmt.Sprintf("%s does not count for the quorum: %s", named(c.Member), c.Reason)
		if s.Quorum {
			text = fmt.Sprintf("%s does not count for the quorum (%s); %s", named(c.Member), render.Condition(s, c.Member), render.VerdictLine(s))
		}
		all = append(all, aboutMember(c.Member, MemberDown, urgency, text, f.revive(c)))
	}
	if isSaid := slices.ContainsFunc(down, func(c contact) bool { return c.ID == s.Self }); s.Unmounted != nil && !isSaid {
		all = append(all, aboutCluster(MemberDown, Soon, "etcd cannot start on this host", mountFirst(*s.Unmounted))...)
	}
	return append(all, f.unreachable(voters)...)
}

// revive returns the remedy for a member that is down while the cluster may have a quorum.
func (f Facts) revive(c contact) string {
	evict := ""
	if mayBeGone := c.Health.Reached == "" && c.Health.Unclear == "" && c.ID != f.Disk.MemberID; c.lost && mayBeGone {
		evict = "If the host is gone for good, replace it, or run: elastic-etcd evict " + c.ID.String()
	}
	switch {
	case c.ID == f.Status.Self && f.Status.Unmounted != nil:
		return mountFirst(*f.Status.Unmounted)
	case c.stopped && f.Unit != "":
		return steps(f.start(c), "If it stays down, see why: elastic-etcd plan", evict)
	case c.stopped:
		return steps(f.start(c), evict)
	}
	return steps(cmp.Or(c.Check, "to see why, run on its host: elastic-etcd status"), evict)
}

// start returns the advice to start some members. Without --no-block, systemctl would wait for the quorum on the
// first host.
func (f Facts) start(stopped ...contact) string {
	var hosts []string
	for _, c := range stopped {
		hosts = append(hosts, nameAndAddress(c.Member))
	}
	how := "Run there: "
	if f.Unit == "" {
		how = "Use the script or the container that usually starts it, or with systemd run there: "
	}
	command := "systemctl start " + format.ShellWord(cmp.Or(f.Unit, "etcd.service"))
	if len(stopped) > 1 {
		command += " --no-block"
	}
	return "Start etcd on " + strings.Join(hosts, " and on ") + ". " + how + command
}

// nameAndAddress returns the name of a member, with the address of its host if that is another.
func nameAndAddress(m joiner.Member) string {
	for _, peerURL := range m.PeerURLs {
		if u, err := url.Parse(peerURL); err == nil && u.Hostname() != m.Name {
			return fmt.Sprintf("%s (%s)", named(m), u.Hostname())
		}
	}
	return named(m).String()
}

func (f Facts) noQuorum(down []contact) []Risk {
	r := Risk{Code: NoQuorum, Urgency: Now, Text: "no member answers this host"}
	if f.Status.Voters > 0 {
		r.Text, r.Members = render.VerdictLine(f.Status), f.members(func(m joiner.Member) bool { return !m.Learner && !f.Status.Takes(m) })
	}
	var todo []string
	if stopped := slices.DeleteFunc(slices.Clone(down), func(c contact) bool { return !c.stopped }); len(stopped) > 0 {
		todo = append(todo, f.start(stopped...))
	}
	for _, c := range down {
		if !c.stopped && c.Check != "" {
			r.Text += fmt.Sprintf("; %s: %s", named(c.Member), c.Reason)
			todo = append(todo, c.Check)
		}
	}
	if slices.ContainsFunc(down, func(c contact) bool { return c.lost && c.MayBeDown }) {
		todo = append(todo, "If most hosts are gone for good, see: elastic-etcd recover --help")
	}
	r.Remedy = cmp.Or(steps(todo...), "Check the network between the members, and run on each host: elastic-etcd status")
	if u := f.Status.Unmounted; u != nil { // its data may complete the quorum
		r.Remedy = mountFirst(*u)
	}
	return []Risk{r}
}

// unreachable names the voters whose client port fails this host, and for which no other risk gives the reason.
func (f Facts) unreachable(voters []contact) (all []Risk) {
	failing := slices.DeleteFunc(slices.Clone(voters), func(c contact) bool { return c.Reason == "" })
	urgency := Soon
	if 2*len(failing) >= len(voters) {
		urgency = Now
	}
	for _, c := range failing {
		isClosed := c.MayBeDown && slices.ContainsFunc(f.Status.Closed(), func(m joiner.Member) bool { return m.ID == c.ID })
		if !c.down && !isClosed {
			text := fmt.Sprintf("this host cannot reach %s, which is not known to be down: %s", named(c.Member), c.Reason)
			all = append(all, aboutMember(c.Member, Unreachable, urgency, text, steps(c.Check)))
		}
	}
	return all
}

// steps joins sentences. One that ends with a command is set off by a dash, because a period would be copied with it.
func steps(all ...string) (text string) {
	for _, step := range slices.DeleteFunc(all, func(s string) bool { return s == "" }) {
		if text != "" && !strings.HasSuffix(text, ".") {
			text += " -"
		}
		text += " " + strings.ToUpper(step[:1]) + step[1:]
	}
	return strings.TrimSpace(text)
}

// Steps splits a remedy after each command, so that a command can end its line.
func (r Risk) Steps() []string {
	if r.Remedy == "" {
		return nil
	}
	return strings.Split(r.Remedy, " - ")
}

func mountFirst(u joiner.Unmounted) string { return "On this host, " + u.Text() + ": " + u.Hint() }

// peersUnreachable names the members that follow the leader, but are closed or cannot reach each other.
func peersUnreachable(f Facts) []Risk {
	s := f.Status
	affected, urgency := s.Closed(), Soon
	for _, p := range s.Partitions() {
		affected = append(affected, p[:]...)
		if s.Tolerance < 1 {
			urgency = Now
		}
	}
	members := f.members(func(m joiner.Member) bool {
		return slices.ContainsFunc(affected, func(a joiner.Member) bool { return a.ID == m.ID })
	})
	text := strings.Join(append(s.PeerWarnings(), render.VerdictLine(s)), "; ")
	return about(members, PeersUnreachable, urgency, text, "To fix that, "+joiner.OpenPortsHint)
}
