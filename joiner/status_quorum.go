package joiner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// WhyNoStatus returns the plan of a command that needs this host's cluster to be accessible and to have a quorum. It
// returns false if the command can proceed. The parameter s is the result of StatusOf.
func WhyNoStatus(p Policy, o Observation, s Status) (Plan, bool) {
	if denial := cmp.Or(DisownedData(p, o), o.checkClusterReadable(p)); denial != nil {
		short, _ := o.shortenFailure(denial).Summary()
		denial.Text = fmt.Sprintf("%s (%s)", denial.Text, denial.Reason)
		return *denial.summarized(short), true
	}
	mark, isLeftBehind := resumingOf(p, o).blockingMarker(false)
	switch {
	case !s.Quorum && isLeftBehind && mark.Restored != 0 && mark.Unread == "":
		o.Elapsed += resumeGrace // no election of the old cluster is worth a wait
		left := resumingOf(p, o).refuseRestoredElsewhere(mark)
		return *wait(RecoveredWithoutUs, left.Text, left.Advice()), true
	case s.Slow:
		return o.explainSlowness(WhyNot(p, o)), true
	case !s.Quorum:
		return s.Renumbered.explain(searching{p, o}.refineStartAdvice(WhyNot(p, o), s)), true
	case s.Data == OwnForeign:
		return ForeignData(p, o, s.Cluster), true
	}
	return Plan{}, false
}

// refineStartAdvice improves a hint that advises starting members. If this host may be the only survivor, the hint ends with
// the command that recovers the cluster from it. If nothing shows that a member is stopped, the hint describes the obstacle to
// reaching the members instead.
func (s searching) refineStartAdvice(why Plan, status Status) Plan {
	start := why.hintToStart.start
	otherwise := why.hintToStart.otherwise
	if start == nil {
		return why
	}

	if lost := lostIfSoleSurvivor(s.o.Disk, status); lost != "" {
		recovery := advice.Of("if all other members are lost for good, run: `elastic-etcd recover --lost=%s`", lost).If(advice.HostsLost)
		recovery = s.o.LaterBackup.Or(recovery)
		if why.Reason == ClusterNoQuorum { // the command replaces the general advice on a recovery
			otherwise = recovery
		} else {
			otherwise = advice.Of("%s; %s", otherwise, recovery)
		}
	}

	var hint advice.Advice
	switch obstacle, found := s.likeliestObstacle(status); {
	case !found:
		hint = advice.Of("%s; %s", start, otherwise)
	case obstacle.suggestsOutage():
		hint = advice.Of("%s; %s", obstacle.Advice(), otherwise)
	default: // nothing suggests a recovery
		hint = obstacle.Advice()
	}
	return *why.WithHint(hint).withForm(s.outageForm(status))
}

// suggestsOutage reports whether the member may be gone. A host that refuses connections still exists.
func (o Obstacle) suggestsOutage() bool { return o.MayBeDown && !o.Refused }

// likeliestObstacle returns what keeps this host from reaching the members, unless one of them is known to be stopped.
func (s searching) likeliestObstacle(status Status) (likeliest Obstacle, found bool) {
	if slices.ContainsFunc(status.Cluster.Members, func(m Member) bool { return m.Health.Refused }) {
		return Obstacle{}, false
	}

	for _, f := range s.o.Failures {
		obstacle, hasFailed := f.Obstacle(s.p.HasSecret)
		mayBeUnstarted := obstacle.Refused && status.Voters == 0
		switch {
		case !hasFailed || mayBeUnstarted:
		case !obstacle.suggestsOutage():
			return obstacle, true
		case !found || (f.Unreached && !s.o.Disk.omits(f.URL)):
			likeliest = obstacle
			found = true
		}
	}

	return likeliest, found
}

// omits reports whether the data has members, of which none has this URL. It may be that of a host that has left.
func (d Disk) omits(url string) bool {
	hasURL := func(m Member) bool { return slices.Contains(m.PeerURLs, url) || slices.Contains(m.ClientURLs, url) }
	return len(d.Members) > 0 && !slices.ContainsFunc(d.Members, hasURL)
}

// lostIfSoleSurvivor returns the value of recover --lost, if this host has the data of a cluster of which no other member
// answers.
func lostIfSoleSurvivor(d Disk, s Status) string {
	otherAnswers := slices.ContainsFunc(s.Cluster.Members, func(m Member) bool { return m.ID != d.MemberID && m.Health.Reached != "" })
	hasFormed := d.State == DiskData && slices.ContainsFunc(d.Members, Member.Started)
	if otherAnswers || !hasFormed || len(d.Members) < 2 {
		return ""
	}
	return d.otherMembers()
}

// IsSoleSurvivor reports whether this host has the data of a cluster without a quorum, of which no other member answers.
func IsSoleSurvivor(o Observation, s Status) bool {
	return !s.Quorum && lostIfSoleSurvivor(o.Disk, s) != ""
}

// otherMembers names the other members in the data, as recover --lost takes them.
func (d Disk) otherMembers() string {
	others := filter.Drop(d.Members, func(m Member) bool { return m.ID == d.MemberID })
	return strings.Join(sorted(mapped(others, func(m Member) string { return nameOrID(m, d.Members) })), ",")
}

// nameOrID returns the name of a member if it is unique and needs no quoting, and otherwise its ID.
func nameOrID(m Member, all []Member) string {
	isShared := slices.ContainsFunc(all, func(other Member) bool { return other.ID != m.ID && other.Name == m.Name })
	isPlain := m.Name != "" && format.ShellWord(m.Name) == m.Name && !strings.Contains(m.Name, ",")
	if isShared || !isPlain {
		return m.ID.String()
	}
	return m.Name
}
