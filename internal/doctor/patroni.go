package doctor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/incident"
	"github.com/sttts/elastic-etcd/internal/patroni"
	"github.com/sttts/elastic-etcd/internal/risk"
	"github.com/sttts/elastic-etcd/joiner"
)

// patroniLines says what each incident meant for the clusters of Patroni, by their settings of today. The keys do
// not record a demotion, so it never claims one.
func patroniLines(all []incident.Incident, spans []incident.Span, f risk.Facts) [][]string {
	lines := make([][]string, len(all))
	if len(f.Patroni) == 0 {
		return lines
	}
	absences := make([]absence, len(all))
	for i, told := range all {
		absences[i] = absenceOf(told, spans, f)
	}
	for i, a := range absences {
		lines[i] = a.lines(a.withoutQuorum(absences, f.Status.Voters), f)
	}
	return lines
}

// absence is the time for which an incident kept a voter from its work.
type absence struct {
	incident.Incident
	onset incident.Period // in which it began
	// length is 0 if the voter went on working. If it is not measured, it is the most that the readings allow.
	length   time.Duration
	measured bool
}

func absenceOf(i incident.Incident, spans []incident.Span, f risk.Facts) absence {
	a := absence{Incident: i, onset: incident.Period{From: i.Time, To: i.Time}, measured: true}
	if !i.Exact {
		a.onset = incident.Period{From: i.Window.From, To: i.Time.Add(i.Time.Sub(i.Window.From))}
	}
	voters := f.Status.Voters
	isVoter := slices.ContainsFunc(f.Status.Cluster.Members, func(m joiner.Member) bool { return m.ID == i.Member.ID && !m.Learner })
	reachedQuorum := i.Cause == incident.LostLink && voters-len(i.Peers) > voters/2
	switch {
	case !isVoter || reachedQuorum || i.Cause == incident.FullDatabase: // which still renews leases
	case i.Ongoing:
		a.length = f.Now.Sub(i.Time)
	case i.Lasted > 0:
		a.length = inOnePiece(i, spans)
	case i.Cause == incident.Killed || i.Cause == incident.OutOfMemory:
		a.length, a.measured = i.Window.Length(), false
	}
	return a
}

// inOnePiece returns the longest stall of an incident. If no peer has lost the member, Lasted may be the sum of
// many short ones, between which it served Patroni.
func inOnePiece(i incident.Incident, spans []incident.Span) time.Duration {
	var longest time.Duration
	isSum := false
	for _, s := range spans {
		if !s.Touches(i.Window) {
			continue
		}
		if slices.ContainsFunc(s.Lost, func(l incident.Loss) bool { return l.Peer == i.Member.ID }) {
			return i.Lasted
		}
		if s.Member == i.Member.ID {
			longest = max(longest, time.Duration(s.Syncs.Longest))
			isSum = isSum || s.Syncs.Count > 0 || s.Starved != incident.Starvation{}
		}
	}
	isStall := i.Cause == incident.SlowDisk || i.Cause == incident.Paused || i.Cause == incident.Unknown
	if isStall && isSum {
		return min(longest, i.Lasted)
	}
	return i.Lasted
}

// outage is a time without a quorum. Its length is the most that the incidents allow.
type outage struct {
	length   time.Duration
	measured bool
	// certain is false if the incidents may also have followed each other.
	certain bool
}

// withoutQuorum returns for how long so many voters were absent beside this one that the rest were no majority.
func (a absence) withoutQuorum(all []absence, voters int) outage {
	own := outage{a.length, a.measured, true}
	beside := map[joiner.ID]outage{}
	for _, b := range all {
		if o := a.beside(b); b.Member.ID != a.Member.ID && o.length > beside[b.Member.ID].length {
			beside[b.Member.ID] = o
		}
	}
	longestFirst := slices.SortedFunc(maps.Values(beside), func(x, y outage) int { return cmp.Compare(y.length, x.length) })
	mayFail := max(voters-1, 0) / 2
	if len(longestFirst) < mayFail {
		return outage{}
	}
	for _, o := range longestFirst[:mayFail] {
		own = outage{min(own.length, o.length), own.measured && o.measured, own.certain && o.certain}
	}
	return own
}

func (a absence) beside(b absence) outage {
	exact := a.Exact && b.Exact
	if a.Cause.Ordered() && b.Cause.Ordered() && !exact { // upkeep takes one member after the other
		return outage{}
	}
	most := min(a.length, b.length, a.onset.To.Add(a.length).Sub(b.onset.From), b.onset.To.Add(b.length).Sub(a.onset.From))
	return outage{most, a.measured && b.measured, exact}
}

func (a absence) lines(o outage, f risk.Facts) (lines []string) {
	for _, g := range patroni.GroupBy(f.Patroni, func(c patroni.Cluster) string { return a.against(c.Timeouts.Retry, o, f) }) {
		lines = append(lines, g.String())
	}
	for _, g := range patroni.GroupBy(f.Patroni, func(c patroni.Cluster) string { return a.promotion(c, o, f.Now) }) {
		lines = append(lines, g.String())
	}
	for _, g := range patroni.GroupBy(f.Patroni, func(c patroni.Cluster) string { return failsafe(c, o) }) {
		line := g.String()
		if c := g.Clusters[0]; !c.Failsafe && c.HasFailsafe() {
			line += ". To set it, " + g.HowToSet("failsafe_mode=true")
		}
		lines = append(lines, line)
	}
	return lines
}

// against compares an incident with a retry_timeout. Less than a third of it is not worth a word.
func (a absence) against(retry time.Duration, o outage, f risk.Facts) string {
	noQuorum := "etcd had no quorum"
	if !o.certain {
		noQuorum = "a majority of members failed at about this time. If they did so at once, " + noQuorum
	}
	switch {
	case o.length >= retry && !o.measured:
		return fmt.Sprintf("%s. Whether that outlasted the retry_timeout of %s is unknown", noQuorum, retry)
	case o.length >= retry:
		return fmt.Sprintf("%s for about %s. That outlasted the retry_timeout of %s, so Patroni may have demoted its primary", noQuorum, o.length.Round(time.Second), retry)
	case o.length >= retry/3 && o.measured:
		return fmt.Sprintf("%s for about %s, which is within the retry_timeout of %s", noQuorum, o.length.Round(time.Second), retry)
	case a.Cause.Ordered() || !a.measured || a.length < retry/3:
		return ""
	case a.length < retry:
		return fmt.Sprintf("%s was out for about %s, which is within the retry_timeout of %s%s", a.Member, a.length.Round(time.Second), retry, a.revocation(f))
	}
	return fmt.Sprintf("this outlasted the retry_timeout of %s, but only %s is known to have failed. Patroni turns to the next member, unless it knows only this one%s",
		retry, a.Member, a.revocation(f))
}

// revocation names the defect by which the stall of one member costs Patroni its leader key.
func (a absence) revocation(f risk.Facts) string {
	defects := joiner.Defects()
	defect := defects[slices.IndexFunc(defects, func(d joiner.Defect) bool { return d.Name == "leases-revoked" })]
	for _, m := range f.Status.Cluster.Members {
		release, err := joiner.ParseRelease(m.Details.Version)
		deposed := m.ID == a.Member.ID && a.Cause == incident.SlowDisk && a.Election
		if deposed && err == nil && defect.Affects(release) {
			return fmt.Sprintf(". But in etcd %s, %s", release, defect.Effect)
		}
	}
	return ""
}

// promotion returns the first that fits the time. A node is promoted once there is a quorum, and the leader key has expired.
func (a absence) promotion(c patroni.Cluster, o outage, now time.Time) string {
	const toPromote = 30 * time.Second
	from, to := a.onset.From.Add(-clockSlack), a.onset.To.Add(o.length+c.Timeouts.TTL+c.Timeouts.LoopWait+toPromote)
	for _, p := range c.Promotions {
		if p.Time.After(from) && p.Time.Before(to) {
			return fmt.Sprintf("by its history, Patroni promoted %.80s at %s", cmp.Or(p.Node, "a node"), clock(p.Time, now))
		}
	}
	return ""
}

func failsafe(c patroni.Cluster, o outage) string {
	switch {
	case o.length < c.Timeouts.Retry:
		return ""
	case !c.HasFailsafe():
		return "Patroni 2 has no failsafe_mode, with which later ones keep the primary writable"
	case c.Failsafe:
		return "failsafe_mode is on today, which keeps the primary writable, " + c.FailsafeCondition()
	}
	return "failsafe_mode would have kept the primary writable, " + c.FailsafeCondition()
}
