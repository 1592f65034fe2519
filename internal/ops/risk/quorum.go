package risk

// The rules in this file check for members that are down, and for members that this host cannot reach. A failed
// connection from this host does not prove that a member is down, so it is never enough reason to advise starting,
// evicting or recovering.

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// liveness is the evidence on whether a member is running.
type liveness struct {
	joiner.Member
	joiner.Obstacle      // why its client port cannot be used; zero if it can
	answersClients  bool // it answers at its client port
	isStopped       bool // all its ports refuse connections, or it is this host's member and etcd is not running
	isLostToPeers   bool // the leader (or, if its view is unknown, every member that answers) has lost contact with it
	isDown          bool // it does not count for the quorum, for a reason other than this host's connection to it
}

func (f Facts) liveness(m joiner.Member) liveness {
	s := f.Status
	c := liveness{Member: m, answersClients: m.Health.Reached != "" && !slices.Contains(m.PeerURLs, m.Health.Reached)}
	atPeerPort := f.obstacleAt(m.PeerURLs)
	if !c.answersClients {
		c.Obstacle = f.obstacleAt(m.ClientURLs)
	}

	// A starting etcd serves only its peer port until it has a quorum.
	mayAwaitQuorum := !s.Quorum && c.Hangs
	if s.IsHealthy(m) && !mayAwaitQuorum {
		return c
	}

	c.Obstacle = cmp.Or(c.Obstacle, atPeerPort)
	connected := s.Quorum && m.ID == s.Cluster.Leader
	for _, v := range f.HealthSample {
		connected = connected || v.Peers[m.ID].Connected
	}

	leaderKnows := s.Quorum && s.Cluster.ProgressUnknown == ""
	mayBeDown := m.Health.Reached == "" && !connected
	hasNoProcess := m.ID == f.Disk.MemberID && !f.Disk.Running && c.MayBeDown
	bothPortsRefuse := c.Refused && atPeerPort.Refused
	looksStopped := m.Health.Refused || bothPortsRefuse || hasNoProcess
	c.isStopped = mayBeDown && looksStopped
	lostByPeers := mayBeDown && len(f.HealthSample) > 0
	c.isLostToPeers = leaderKnows || lostByPeers
	takesPart := connected && f.HasLeader() // a connection to a paused etcd stays open
	unresponsive := c.Hangs || atPeerPort.MayBeDown
	looksDown := !takesPart && unresponsive
	c.isDown = c.answersClients || c.isStopped || c.isLostToPeers || looksDown
	return c
}

func (f Facts) obstacleAt(urls []string) joiner.Obstacle {
	for _, failure := range f.Failures {
		if o, found := failure.Obstacle(f.HasSecret); found && slices.Contains(urls, failure.URL) {
			return o
		}
	}
	return joiner.Obstacle{}
}

// HasLeader reports whether the cluster has a leader. If this host reaches too few members to confirm a quorum, it
// trusts a member that says it has a leader. If a majority answers and still cannot confirm a quorum, such a claim is
// not trusted, because members whose disks have stalled keep reporting their last leader.
func (f Facts) HasLeader() bool {
	for _, v := range f.HealthSample {
		if v.HasLeader && len(f.HealthSample) <= f.Status.Voters/2 {
			return true
		}
	}
	return f.Status.Quorum
}

// QuorumLost reports whether so many voters are stopped, or report having no leader, that the others cannot form a
// quorum. A voter that is merely unreachable is not counted, because it may be part of a quorum on the other side of a
// network partition.
func (f Facts) QuorumLost() bool {
	voters := f.voters()
	unavailable := 0
	for _, c := range voters {
		v, answered := f.HealthSample[c.ID]
		reportsNoLeader := answered && !v.HasLeader && len(voters) > 1 // a sole voter is about to elect itself
		if c.isStopped || reportsNoLeader {
			unavailable++
		}
	}
	return !f.HasLeader() && unavailable > 0 && 2*unavailable >= len(voters)
}

func (f Facts) voters() (all []liveness) {
	for _, m := range f.knownMembers() {
		if !m.Learner {
			all = append(all, f.liveness(m))
		}
	}
	return all
}

func quorum(f Facts) (all []Risk) {
	if r := f.Status.Renumbered; r != nil && !f.HasLeader() {
		return f.renumbered(*r)
	}

	s, voters := f.Status, f.voters()
	down := filter.Keep(voters, func(c liveness) bool { return c.isDown })
	oneAnswers := slices.ContainsFunc(voters, func(c liveness) bool { return c.answersClients })
	tooManyDown := len(down) > 0 && 2*len(down) >= len(voters)
	isUnexplained := f.NoMemberAnswers && !slices.ContainsFunc(voters, func(c liveness) bool { return c.Reason != "" })
	suggestsNoQuorum := oneAnswers || tooManyDown || isUnexplained
	if !f.HasLeader() && suggestsNoQuorum {
		return append(f.noQuorum(down), f.unreachable(voters)...)
	}

	urgency := Soon
	if s.Tolerance < 1 {
		urgency = Now
	}

	for _, c := range down {
		text := fmt.Sprintf("%s does not count for the quorum: %s", incidentMember(c.Member), c.Reason)
		if s.Quorum {
			text = fmt.Sprintf("%s does not count for the quorum (%s); %s", incidentMember(c.Member), render.Condition(s, c.Member), render.SummaryLine(s))
		}
		all = append(all, aboutMember(c.Member, MemberDown, urgency, text, f.downRemedy(c)...))
	}

	selfReported := slices.ContainsFunc(down, func(c liveness) bool { return c.ID == s.Self })
	if s.Unmounted != nil && !selfReported {
		all = append(all, aboutCluster(MemberDown, Soon, "etcd cannot start on this host", mountAdvice(*s.Unmounted))...)
	}

	return append(all, f.unreachable(voters)...)
}

// downRemedy returns the remedy for a member that is down while the cluster may still have a quorum.
func (f Facts) downRemedy(c liveness) Remedy {
	var evict advice.Advice
	if f.mayBeGone(c) {
		evict = advice.Of("If the host is gone for good, replace it, or run: `elastic-etcd evict %s`", c.ID).
			If(advice.HostsLost)
	}

	switch {
	case c.ID == f.Status.Self && f.Status.Unmounted != nil:
		return Remedy{mountAdvice(*f.Status.Unmounted)}
	case c.ID == f.Disk.MemberID && f.Disk.State == joiner.DiskDamaged && f.Status.Quorum:
		return Remedy{advice.Of("Its data is damaged. Archive it and join again, which deletes nothing: %s",
			repairLine(f.Unit, c.ID))}
	case c.Health.IsDisplaced():
		return joinSteps(advice.Of("Another server has its address: %s.", c.Health.Stranger),
			advice.Of("If that is its own etcd, which then logs \"cluster ID mismatch\", "+
				"this command on its host prints how to let it join: `elastic-etcd adopt`").On(advice.ThoseHosts), evict)
	case mayBeStuck(f.Status, c.Member):
		return Remedy{stuckAdvice(c.Member, f.Unit)}
	case c.isStopped && f.keepsExiting(c):
		return Remedy{f.crashAdvice(c.Member), advice.Of("To check its data and its settings, run there: `elastic-etcd plan`").On(advice.ThoseHosts)}
	case c.isStopped && f.Unit != "":
		return joinSteps(f.startAdvice(c), advice.Of("If it does not start, find out why with: `elastic-etcd plan`").On(advice.ThoseHosts), evict)
	case c.isStopped:
		return joinSteps(f.startAdvice(c), evict)
	}

	return joinSteps(c.Advice().Or(advice.Of("to see why, run on its host: `elastic-etcd status`").On(advice.ThoseHosts)), evict)
}

// ExpiredMembers returns the members that clients cannot reach because of the dates of a certificate. Their peer port
// may still answer, if it has another certificate. The others accept this host's certificate, because they have
// confirmed the quorum.
func ExpiredMembers(s joiner.Status, failures []joiner.Failure) (expired []joiner.ID) {
	for _, m := range s.Cluster.Members {
		urls := m.ClientURLs
		if m.Health.Reached == "" {
			urls = slices.Concat(m.ClientURLs, m.PeerURLs)
		}

		isDated := func(f joiner.Failure) bool { return (f.Dated || f.Request.Dated) && slices.Contains(urls, f.URL) }
		servesClients := slices.Contains(m.ClientURLs, m.Health.Reached)
		if s.Quorum && !servesClients && slices.ContainsFunc(failures, isDated) {
			expired = append(expired, m.ID)
		}
	}
	return expired
}

// Shown returns the risk for a terminal. For a host that may be dead, and for a member whose certificate has expired,
// it has a short text, and the steps of status.
func (f Facts) Shown(r Risk) Risk {
	voters := f.voters()
	i := slices.IndexFunc(voters, func(c liveness) bool { return len(r.Members) == 1 && c.ID == r.Members[0].ID })
	isAboutReach := r.Code == MemberDown || r.Code == Unreachable
	if !isAboutReach || i < 0 || !f.Status.Quorum {
		return r
	}

	c := voters[i]
	if slices.Contains(ExpiredMembers(f.Status, f.Failures), c.ID) {
		form := render.ExpiryForm(f.Status, []joiner.Member{c.Member}, f.HasSecret)
		return f.reworded(r, form.Verdict+". "+strings.TrimSuffix(form.Effect, "."), form.Steps)
	}

	hasOwnRemedy := c.Health.IsDisplaced() || mayBeStuck(f.Status, c.Member) || (c.isStopped && f.keepsExiting(c))
	if r.Code != MemberDown || !f.mayBeGone(c) || hasOwnRemedy {
		return r
	}

	var diagnose advice.Advice
	if c.isStopped {
		diagnose = advice.Of("if etcd does not start, find out why on that host: `elastic-etcd plan`")
	}

	steps := render.DownSteps(f.Status, f.Setup, []joiner.Member{c.Member}, diagnose)
	return f.reworded(r, fmt.Sprintf("%s is down", incidentMember(c.Member)), steps)
}

func (f Facts) reworded(r Risk, text string, steps []advice.Advice) Risk {
	for i := range steps {
		steps[i] = steps[i].Capitalized()
	}

	r.Text, r.Remedy = text, steps
	if r.Code == MemberDown && f.Status.Tolerance < 1 {
		r.Text += ". If another member fails, the quorum is lost"
	}
	return r
}

// mayBeGone reports whether neither this host nor the other members have any sign of another host.
func (f Facts) mayBeGone(c liveness) bool {
	givesNoAnswer := c.Health.Reached == "" && (c.Health.Unclear == "" || c.Health.IsDisplaced())
	return c.isLostToPeers && givesNoAnswer && c.ID != f.Disk.MemberID
}

// keepsExiting reports whether a member that is not running is started again and again, so that another start cannot
// help.
func (f Facts) keepsExiting(c liveness) bool {
	unit := f.Units[f.Unit]
	systemdRetries := strings.HasPrefix(unit.Sub, "auto-restart") || unit.Outcome.Result == "start-limit-hit"
	return slices.Contains(f.Crashing, c.ID) || (c.ID == f.Status.Self && systemdRetries)
}

func (f Facts) crashAdvice(m joiner.Member) advice.Advice {
	how := advice.Of("read its log")
	if f.Unit != "" {
		how = advice.Of("run there: `journalctl -n 50 -u %s`", f.Unit).On(advice.ThoseHosts)
	}
	return advice.Of("On %s, etcd keeps exiting or fails to start. To see why, %s", nameAndAddress(m), how)
}

// startAdvice returns the advice on how to start stopped members. For several members it adds --no-block, because
// systemctl on the first host would otherwise wait for a quorum.
func (f Facts) startAdvice(stopped ...liveness) advice.Advice {
	var hosts, names []string
	for _, c := range stopped {
		hosts = append(hosts, nameAndAddress(c.Member))
		names = append(names, c.Name)
	}

	how := "To do so, run there: "
	if f.Unit == "" {
		how = "Use the script or container that usually starts it. If that is systemd, run there: "
	}

	command := "systemctl start " + format.ShellWord(cmp.Or(f.Unit, "etcd.service"))
	if len(stopped) > 1 {
		command += " --no-block"
	}

	return advice.Of("Start etcd on %s. %s%s",
		strings.Join(hosts, " and on "), how, advice.Line(command).OnHosts(names...))
}

// nameAndAddress returns the name of a member, followed by its address if that differs from the name.
func nameAndAddress(m joiner.Member) string {
	for _, peerURL := range m.PeerURLs {
		if u, err := url.Parse(peerURL); err == nil && u.Hostname() != m.Name {
			return fmt.Sprintf("%s (%s)", incidentMember(m), u.Hostname())
		}
	}
	return incidentMember(m).String()
}

func (f Facts) noQuorum(down []liveness) []Risk {
	r := Risk{Code: NoQuorum, Urgency: Now, Text: "no member answers this host"}
	if f.Status.Voters > 0 {
		r.Text, r.Members = render.SummaryLine(f.Status), f.membersWhere(func(m joiner.Member) bool { return !m.Learner && !f.Status.IsHealthy(m) })
	}

	var todo []advice.Advice
	if stopped := filter.Drop(down, func(c liveness) bool { return !c.isStopped || f.keepsExiting(c) }); len(stopped) > 0 {
		todo = append(todo, f.startAdvice(stopped...))
	}

	for _, c := range down {
		if c.isStopped && f.keepsExiting(c) {
			todo = append(todo, f.crashAdvice(c.Member))
		}
		if !c.isStopped && c.Advice() != nil {
			r.Text += fmt.Sprintf("; %s: %s", incidentMember(c.Member), c.Reason)
			todo = append(todo, c.Advice())
		}
	}

	mayBeGone := func(c liveness) bool { return c.isLostToPeers && c.MayBeDown }
	if !f.Status.Slow && slices.ContainsFunc(down, mayBeGone) {
		todo = append(todo, advice.Of("If most hosts are gone for good, see: `elastic-etcd recover --help`").If(advice.HostsLost))
	}

	if len(todo) == 0 {
		todo = []advice.Advice{advice.Of("Check the network between the members, and run on each host: " +
			"`elastic-etcd status`").On(advice.EachHost)}
	}

	r.Remedy = joinSteps(todo...)
	if f.Disk.Recovery != nil || f.Job.Command() == "restore" {
		r.Remedy = advice.Texts("First complete the unfinished command.")
	}
	if u := f.Status.Unmounted; u != nil { // the data on that disk may restore the quorum
		r.Remedy = Remedy{mountAdvice(*u)}
	}

	return []Risk{r}
}

// unreachable reports the voters whose client port this host cannot use, unless another risk already explains why.
func (f Facts) unreachable(voters []liveness) (all []Risk) {
	failing := filter.Keep(voters, func(c liveness) bool { return c.Reason != "" })
	urgency := Soon
	if 2*len(failing) >= len(voters) {
		urgency = Now
	}

	for _, c := range failing {
		peerPortIsClosed := c.MayBeDown && slices.ContainsFunc(f.Status.Closed(), func(m joiner.Member) bool { return m.ID == c.ID })
		if !c.isDown && !peerPortIsClosed {
			text := fmt.Sprintf("this host cannot reach %s, which is not known to be down: %s", incidentMember(c.Member), c.Reason)
			all = append(all, aboutMember(c.Member, Unreachable, urgency, text, joinSteps(c.Advice())...))
		}
	}

	return all
}

// joinSteps turns sentences into the steps of a remedy. A sentence that ends with a period, and not with a command, is
// followed by the next one in the same step.
func joinSteps(sentences ...advice.Advice) (steps Remedy) {
	for _, s := range slices.DeleteFunc(sentences, func(s advice.Advice) bool { return s == nil }) {
		s = s.Capitalized()
		if last := len(steps) - 1; last >= 0 && strings.HasSuffix(steps[last].String(), ".") {
			steps[last] = advice.Of("%s %s", steps[last], s)
		} else {
			steps = append(steps, s)
		}
	}
	return steps
}

func mountAdvice(u joiner.Unmounted) advice.Advice {
	return advice.Of("On this host, %s: %s", u.Text(), u.Advice())
}

// peersUnreachable reports the members that are caught up with the leader, but accept no new peer connections or cannot
// reach each other.
func peersUnreachable(f Facts) []Risk {
	s := f.Status
	affected := s.Closed()
	urgency := Soon
	for _, p := range s.Partitions() {
		affected = append(affected, p[:]...)
		if s.Tolerance < 1 {
			urgency = Now
		}
	}

	members := f.membersWhere(func(m joiner.Member) bool {
		return slices.ContainsFunc(affected, func(a joiner.Member) bool { return a.ID == m.ID })
	})

	text := strings.Join(append(s.PeerWarnings(), render.SummaryLine(s)), "; ")
	remedy := advice.Of("To fix that, %s", joiner.OpenPorts())
	// A member in a crash loop catches up at each start, so the leader may still count it while its ports are closed.
	if i := slices.IndexFunc(s.Closed(), func(m joiner.Member) bool { return slices.Contains(f.Crashing, m.ID) }); i >= 0 {
		remedy = f.crashAdvice(s.Closed()[i])
	}

	return aboutMembers(members, PeersUnreachable, urgency, text, remedy)
}
