package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

var authLines = map[joiner.AuthState]advice.Advice{
	joiner.AuthOff: advice.Of("auth is off: every certificate from the secret may use all keys (see elastic-etcd " +
		"auth enable --help)"),
	joiner.AuthDue: advice.Of("auth should be on, but is still off: run `elastic-etcd maintain`"),
}

const downgradeEnabled = " (a downgrade is enabled)"

func role(c joiner.Cluster, m joiner.Member) string {
	switch {
	case m.Learner:
		return "learner"
	case m.ID == c.Leader:
		return "leader"
	}
	return "voter"
}

func versionText(m joiner.Member) string {
	return cmp.Or(m.Details.Version, m.Version.String())
}

// Condition describes the health of a member: its alarms, whether it answers this host, and its replication state on
// the leader.
func Condition(s joiner.Status, m joiner.Member) string {
	parts := append([]string(nil), m.Alarms...)
	if differs(s, m) {
		parts = append(parts, "DATA DIFFERS")
	}
	for _, text := range []string{answerText(s, m), replicationText(s, m)} {
		if text != "" {
			parts = append(parts, text)
		}
	}
	if n, _ := m.Details.Unapplied(); n >= manyUnapplied {
		parts = append(parts, format.Count(n, "committed entry", "committed entries")+" not applied yet")
	}
	return strings.Join(parts, ", ")
}

// manyUnapplied is a fifth of the backlog at which etcd refuses writes.
const manyUnapplied = 1000

// answerText says whether a member answers this host.
func answerText(s joiner.Status, m joiner.Member) string {
	switch h := m.Health; {
	case h.Reached != "" && s.Quorum && s.Cluster.ProgressUnknown != "" && !h.QuorumConfirmed:
		return "answers without a quorum"
	case h.Reached != "":
		return "answers"
	case h.IsDisplaced():
		return "another server has its address: " + h.Stranger
	case h.Unclear != "":
		return "gives an unclear answer: " + h.Unclear
	case h.Other != "" && m.Started():
		return "another member answers at its address " + h.Other
	case h.Refused && m.Started():
		return "refuses connections"
	case !m.Started():
		return "" // it is not expected to answer
	}

	return "not answering"
}

// replicationText describes the replication of a member, as the leader sees it.
func replicationText(s joiner.Status, m joiner.Member) string {
	lag, known := s.Lag(m)
	switch state, behind := replicationState(m.Health), format.Count(lag, "entry", "entries")+" behind"; {
	case !m.Started():
		return "never started"
	case !known:
		return ""
	case m.Health.Following:
		return state
	case state == "":
		return behind
	default:
		return state + downSinceText(m.Health) + ", " + behind
	}
}

// replicationState describes the replication state of a member. It returns "" if the member was not observed for long
// enough to know whether its log is advancing.
func replicationState(h joiner.Health) string {
	switch {
	case h.Following:
		return "caught up"
	case h.Receiving:
		return "receiving a snapshot"
	case h.Stalled > 0:
		return "log stalled"
	}
	return ""
}

func dataLine(s joiner.Status) string {
	switch s.Data {
	case joiner.OwnMember:
		return fmt.Sprintf("the data directory of this host belongs to member %s", s.Self)
	case joiner.OwnRemoved:
		return "the data directory of this host belongs to a former member of this cluster"
	case joiner.OwnUnknown:
		return "the data directory of this host belongs to this cluster, but its member is not listed"
	case joiner.OwnForeign:
		return "the data directory of this host belongs to ANOTHER cluster"
	case joiner.OwnCopy:
		return fmt.Sprintf("the data directory of this host is a COPY of the data of member %s, which runs on another host", s.Original)
	case joiner.OwnUnmounted:
		return s.Unmounted.Text() + ": " + s.Unmounted.Hint()
	case joiner.OwnDamaged:
		return "the data directory of this host is damaged"
	case joiner.OwnUnread:
		return "the data directory of this host was not read: " + s.Unread
	}

	if s.Self != 0 {
		return "the data directory of this host is empty"
	}

	return ""
}

// Validity says how many whole days are left until a certificate expires.
func Validity(ends, now time.Time) string {
	switch left := ends.Sub(now); {
	case ends.IsZero():
		return "unknown"
	case left <= 0:
		return "EXPIRED"
	case left < day:
		return "less than 1 day left"
	default:
		return format.Count(int(left/day), "day", "days") + " left"
	}
}

const day = 24 * time.Hour

func defectsAdvice(s joiner.Status) advice.Advice {
	if len(s.Exposures()) == 0 {
		return advice.Of("no member is known to have a defect that a patch release of its etcd fixes")
	}
	if _, outdated := etcdbin.OutdatedMember(s.Cluster); outdated {
		return advice.Of("to fix these defects, %s", etcdbin.MoveHint())
	}
	minor := joiner.Version{Major: 3, Minor: max(s.Cluster.Version.Minor, etcdbin.Oldest.Minor)}
	return advice.Of("to fix these defects, install the package %s on all hosts, and run: "+
		"`elastic-etcd upgrade --to=%s`", etcdbin.PackageName(minor), minor).On(advice.EachHost)
}

func defectName(e joiner.Exposure) string {
	if numbers := e.Defect.Numbers(); numbers != "" {
		return e.Defect.Name + " (" + numbers + ")"
	}
	return e.Defect.Name
}

func affectedOperations(e joiner.Exposure) string {
	return format.Join(e.Defect.During, ", ", func(o joiner.Operation) string { return string(o) })
}

// pendingJoinLine reports a join that a host began and never completed, or that the cluster is still smaller than the
// last join intended.
func pendingJoinLine(c joiner.Cluster) string {
	b := c.ActivePendingJoin()
	if b == nil {
		return ""
	}
	if c.Arrived() {
		return fmt.Sprintf("the cluster is below its target size of %d, recorded when %s joined: new hosts can join without --cluster-size", b.Size, hostName(b.Name))
	}
	return fmt.Sprintf("the join of %s is not complete: the next host that joins completes it", hostName(b.Name))
}

func lockLine(c joiner.Cluster) advice.Advice {
	i := c.Lock
	holder, held := c.Holder()
	noOtherLock := i == nil || i.Purpose == joiner.ToStop || i.Left <= 0
	switch {
	case c.NoLock != "":
		return advice.Of("hosts cannot coordinate membership changes: %s", c.NoLock)
	case held && noOtherLock:
		return restartLockLine(holder, *c.RestartLock)
	case i == nil:
		return advice.Text(pendingJoinLine(c))
	case i.Unclear != "":
		return advice.Of("cannot determine whether a host is changing the membership: %s", i.Unclear)
	case i.Left <= 0:
		return nil
	}

	switch host := hostIn(c, i.Name); {
	case i.Purpose == joiner.ToStop:
		return advice.Of("%s is allowed to stop its etcd, for example to reboot, and no host may replace its member for %s", host, i.Left.Round())
	case i.Purpose == joiner.ToDefragment:
		return advice.Of("%s is defragmenting its member, and no host may stop its etcd until that is done", host)
	case i.Purpose == joiner.ToCompare:
		return advice.Of("%s is comparing the hashes of the members, and no host may stop its etcd until that is done", host)
	case i.Replaces != 0:
		return advice.Of("%s is changing the membership (%s, replacing member %s), for %s at most",
			host, i.Purpose, MemberName(c, i.Replaces), i.Left.Round())
	default:
		return advice.Of("%s is changing the membership (%s), for %s at most", host, i.Purpose, i.Left.Round())
	}
}

func restartLockLine(holder joiner.Member, lock joiner.Lock) advice.Advice {
	line := advice.Of("%s holds the restart lock: no other host may stop until its etcd has started again, "+
		"or until you run `elastic-etcd hold --release` there", hostOf(holder)).On(advice.ThoseHosts)
	if lock.PID != 0 {
		line = advice.Of("%s; if its restart (process %d) was killed, its next run of maintain releases the lock",
			line, lock.PID)
	}
	return line
}

// learnerLine says how to promote a learner that has caught up. It is empty while a host changes
// the membership, because that host may be about to promote it.
func learnerLine(s joiner.Status) advice.Advice {
	i := slices.IndexFunc(s.Cluster.Members, func(m joiner.Member) bool { return m.Learner && m.Health.Following })
	lock := s.Cluster.Lock
	locked := lock != nil && lock.Left > 0
	if i < 0 || !s.Quorum || locked {
		return nil
	}
	return advice.Of("%s is a learner and has caught up: to make it a voter, run `elastic-etcd promote` on its host",
		hostOf(s.Cluster.Members[i])).On(advice.ThoseHosts)
}

// upgradeLine describes the progress of an upgrade or a downgrade.
func upgradeLine(s joiner.Status) string {
	r, found := s.Rollout()
	if !found {
		return ""
	}

	way := "upgrade"
	all := len(s.Cluster.Members)
	if r.Back {
		way = "downgrade"
	}

	text := fmt.Sprintf("%s to %s: %d of %s run it", way, r.To, len(r.Done), format.Count(all, "member", "members"))
	switch {
	case r.Back:
		return text
	case len(r.Left) == 0:
		return text + ", and the cluster version will follow in a few seconds"
	}

	return text + fmt.Sprintf(", and the cluster stays at %s until all do", s.Cluster.Version)
}

// SummaryLine summarizes how many voters are healthy, and how many failures the cluster tolerates.
func SummaryLine(s joiner.Status) string {
	parts := []string{votersText(s), alarmText(s), divergenceText(s)}
	return strings.Join(slices.DeleteFunc(parts, func(text string) bool { return text == "" }), "; ")
}

func differs(s joiner.Status, m joiner.Member) bool {
	return slices.Contains(s.Divergence.Differing, m.ID)
}

// divergenceText names the members whose data differs.
func divergenceText(s joiner.Status) string {
	if len(s.Divergence.Differing) == 0 {
		return ""
	}
	name := func(id joiner.ID) string { return MemberName(s.Cluster, id) }
	return "DATA DIFFERS: " + format.Join(s.Divergence.Differing, ", ", name)
}

func votersText(s joiner.Status) string {
	healthy := fmt.Sprintf("%d of %s", s.Healthy, format.Count(s.Voters, "voter", "voters"))
	if s.Slow {
		return fmt.Sprintf("NO ANSWER IN TIME: %s answer this host, and %d must agree", healthy, quorumSize(s))
	}
	if !s.Quorum && s.Voters == 1 && s.Healthy == 1 { // a sole voter would be a quorum by itself
		return "NO QUORUM confirmed: the only known voter answers this host, but its list of members may be incomplete"
	}
	if !s.Quorum {
		return fmt.Sprintf("NO QUORUM: %s answer this host, and %d must agree", healthy, quorumSize(s))
	}
	if s.Cluster.ProgressUnknown != "" {
		return fmt.Sprintf("%s answer this host and have a quorum (the leader's progress is unknown: %s): %s", healthy, s.Cluster.ProgressUnknown, toleranceText(s))
	}
	return healthy + " healthy: " + toleranceText(s)
}

// alarmText names the alarms that a quorum has confirmed.
func alarmText(s joiner.Status) string {
	alarms := s.Alarms()
	if !s.Quorum || len(alarms) == 0 {
		return ""
	}

	text := "ALARM: " + strings.Join(alarms, ", ")
	if slices.Contains(alarms, joiner.AlarmRecovery) {
		text += " (writes are still blocked: run the same elastic-etcd recover command again)"
	}
	return text
}

// quorumSize returns how many voters must agree.
func quorumSize(s joiner.Status) int { return s.Voters/2 + 1 }

func toleranceText(s joiner.Status) string {
	switch {
	case s.Tolerance < 0:
		return fmt.Sprintf("fewer than the quorum of %d", quorumSize(s))
	case s.Tolerance == 0 && s.Voters <= 2 && s.Healthy == s.Voters:
		return fmt.Sprintf("no fault tolerance: a cluster of %d never has any", s.Voters)
	case s.Tolerance == 0 && s.Healthy > quorumSize(s):
		return "no fault tolerance: some voters cannot reach each other, so one failure can cost the quorum"
	case s.Tolerance == 0:
		return "no fault tolerance left: if another voter fails, the cluster loses its quorum"
	case s.Tolerance == 1:
		return "one may fail"
	}

	return fmt.Sprintf("%d may fail", s.Tolerance)
}
