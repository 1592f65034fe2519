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
	"github.com/sttts/elastic-etcd/internal/util/exit"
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
	isDown          bool // it is not part of the quorum, for a reason other than this host's connection to it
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

func quorum(f Facts) []Risk {
	hasOwnSteps := slices.ContainsFunc([]Code{NoAccess, Unfinished, SeparateClusters, NoQuorum, MemberDown}, f.hasFirstAid)
	if hasOwnSteps || (!f.Status.Quorum && f.hasFirstAid(CertificateEnds)) {
		return nil
	}
	if r := f.Status.Renumbered; r != nil && !f.HasLeader() {
		return f.renumbered(*r)
	}
	if f.NoStatus != nil && f.NoStatus.Code != joiner.ExitNotNow && f.Disk.Unmounted == nil {
		denied := f.refusal(NoAccess)
		denied.Hides = []Code{Unreachable}
		return append([]Risk{denied}, f.unreachable(f.voters())...)
	}

	isFaultOfThisHost := func(f joiner.Failure) bool { return f.Request.Unresolved || f.Request.TLS || f.Denied != "" }
	if f.NoStatus != nil && len(f.knownMembers()) == 0 && slices.ContainsFunc(f.Failures, isFaultOfThisHost) {
		return []Risk{f.refusal(Unreachable)}
	}

	voters := f.voters()
	down := filter.Keep(voters, func(c liveness) bool { return c.isDown })
	oneAnswers := slices.ContainsFunc(voters, func(c liveness) bool { return c.answersClients })
	tooManyDown := len(down) > 0 && 2*len(down) >= len(voters)
	isUnexplained := !slices.ContainsFunc(voters, func(c liveness) bool { return c.Reason != "" })
	suggestsNoQuorum := oneAnswers || tooManyDown || isUnexplained || f.Faults.keepsDown()
	if f.NoStatus != nil && ((!f.HasLeader() && suggestsNoQuorum) || len(down)+len(f.unreachable(voters)) == 0) {
		return append([]Risk{f.noQuorum(down)}, f.unreachable(voters)...)
	}

	unreachable := f.unreachable(voters)
	if f.NoStatus != nil && len(unreachable) > 0 {
		unreachable[0].Verdict, unreachable[0].Urgency = "This host cannot reach a quorum", Now
		unreachable[0].Effect = "The cluster may still serve clients on other hosts."
		unreachable[0].Cause = advice.Text(format.Capitalize(unreachable[0].Text) + ".")
	}
	return append(unreachable, f.membersDown(down)...)
}

// refusal returns Facts.NoStatus as a trouble. Every command that needs the quorum has the same words for it.
func (f Facts) refusal(code Code) Risk {
	form := f.NoStatus.Shown()
	if message, isLabeled := strings.CutPrefix(form.Verdict, exit.ErrorLabel); isLabeled {
		form.Verdict = message
	}
	if code == NoQuorum && form.Verdict == exit.VerdictOf(joiner.ExitNotNow) {
		form.Verdict = "This host finds no quorum"
	}

	if code == NoAccess && f.Outlook.SelfRepair.Repairs {
		form.Steps = []advice.Advice{f.startToRepair()}
	} else if why := f.whyNoSelfRepair(); code == NoAccess && why != "" {
		form.Message = advice.Of("%s. %s", form.Message, why)
	}
	return troubleOf(code, Now, form)
}

func (f Facts) noQuorum(down []liveness) Risk {
	r := f.withOwnFaults(f.refusal(NoQuorum))
	if f.hasLostData() {
		r.Cause = advice.Join(" ", advice.Text(noData), r.Cause)
	}
	if f.Status.Voters > 0 {
		r.Text = render.SummaryLine(f.Status)
		r.Members = f.membersWhere(func(m joiner.Member) bool { return !m.Learner && !f.Status.IsHealthy(m) })
	}

	var first Remedy
	for _, c := range down {
		if c.isStopped && f.keepsExiting(c) && !f.Faults.keepsDown() {
			first = append(first, f.crashAdvice(c.Member))
		}
		if !c.isStopped && c.Advice() != nil {
			r.Text += fmt.Sprintf("; %s: %s", incidentMember(c.Member), c.Reason)
			step := c.Advice().Capitalized()
			isNew := !strings.Contains(r.Remedy.String(), step.String())
			if !isNew || !hasDatedFailure(f.Failures, c.PeerURLs) {
				r.Further = append(r.Further, step)
				continue
			}

			// The outage takes this member for lost, although its etcd runs.
			first = append(first, step)
			r.Cause = advice.Join(" ", r.Cause, advice.Text("TLS with "+f.names(c.Member)+" fails, because a certificate has expired."))
		}
	}

	r.Remedy = append(first, r.Remedy...)
	return r
}

func hasDatedFailure(failures []joiner.Failure, urls []string) bool {
	return slices.ContainsFunc(failures, func(f joiner.Failure) bool {
		return (f.Dated || f.Request.Dated) && slices.Contains(urls, f.URL)
	})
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

		servesClients := slices.Contains(m.ClientURLs, m.Health.Reached)
		if s.Quorum && !servesClients && hasDatedFailure(failures, urls) {
			expired = append(expired, m.ID)
		}
	}
	return expired
}

// mayBeGone reports whether neither this host nor the other members have any sign of another host.
func (f Facts) mayBeGone(c liveness) bool {
	givesNoAnswer := c.Health.Reached == "" && (c.Health.Unclear == "" || c.Health.IsDisplaced())
	return c.isLostToPeers && givesNoAnswer && c.ID != cmp.Or(f.Disk.MemberID, f.Status.Self)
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

// nameAndAddress returns the name of a member, followed by its address if that differs from the name.
func nameAndAddress(m joiner.Member) string {
	for _, peerURL := range m.PeerURLs {
		if u, err := url.Parse(peerURL); err == nil && u.Hostname() != m.Name {
			return fmt.Sprintf("%s (%s)", incidentMember(m), u.Hostname())
		}
	}
	return incidentMember(m).String()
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

// peersUnreachable reports the members that are caught up with the leader, but accept no new peer connections or cannot
// reach each other.
func peersUnreachable(f Facts) []Risk {
	s := f.Status
	if f.hasFirstAid(MemberDown) {
		return nil
	}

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
