package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/diagnosis"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// Failover is a promotion in Patroni's history. It may also have been a switchover, because Patroni records both in the
// same way.
type Failover struct {
	patroni.Promotion
	Cluster    string  // the key prefix of the Patroni cluster in etcd
	precededBy eventID // the outage or incident that preceded the promotion, if any
	// followsRestore is set for the first promotion after a restore or a recovery. changesNode is set if the promotion
	// before it is known to be that of another node.
	followsRestore, changesNode bool
}

// mayBeSamePrimary reports whether nothing suggests more than that the primary resumed after a restore or a recovery.
func (f Failover) mayBeSamePrimary() bool { return f.followsRestore && !f.changesNode }

// eventID identifies an incident or an outage. For an outage, only time is set.
type eventID struct {
	time   int64
	member joiner.ID
	cause  incident.Cause
}

func idOf(i incident.Incident) eventID { return eventID{i.Time.UnixNano(), i.Member.ID, i.Cause} }

// IsExplained reports whether the failover followed an outage, a restore, or an incident that may have caused it.
func (f Failover) IsExplained() bool { return f.followsRestore || f.precededBy != eventID{} }

func (f Failover) text(now time.Time) string {
	return fmt.Sprintf("%.100s: Patroni promoted %.80s at %s", f.Cluster, cmp.Or(f.Node, "a node"), formatTime(f.Time, now))
}

// failovers returns the promotions in a period, the oldest first.
func failovers(clusters []patroni.Cluster, in incident.Period, a incident.Analysis, markers Markers) (all []Failover) {
	for _, c := range clusters {
		var previous patroni.Promotion
		for _, p := range c.Promotions {
			if in.Touches(incident.Period{From: p.Time.Add(-diagnosis.ClockTolerance), To: p.Time}) {
				all = append(all, Failover{
					Promotion:      p,
					Cluster:        c.Dir,
					precededBy:     precedingEvent(p.Time, c.Timeouts, a),
					followsRestore: markers.precede(p, previous),
					changesNode:    previous.Node != "" && previous.Node != p.Node,
				})
			}
			previous = p
		}
	}

	slices.SortStableFunc(all, func(a, b Failover) int { return a.Time.Compare(b.Time) })
	return all
}

// precedingEvent returns the outage that a promotion followed. If there is none, it returns the last incident that may
// have caused the promotion. Patroni promotes a node once the leader key has expired and etcd accepts writes, which
// limits how long before the promotion the event can have ended.
func precedingEvent(promoted time.Time, t patroni.Timeouts, a incident.Analysis) eventID {
	const toPromote, mostCandidates = 30 * time.Second, 200
	before := incident.Period{From: promoted.Add(-t.TTL - t.LoopWait - toPromote), To: promoted.Add(diagnosis.ClockTolerance)}
	n := sort.Search(len(a.Outages), func(i int) bool { return a.Outages[i].From.After(before.To) })
	if n > 0 && a.Outages[n-1].Touches(before) {
		return eventID{time: a.Outages[n-1].From.UnixNano()}
	}

	n = sort.Search(len(a.Incidents), func(i int) bool { return a.Incidents[i].Time.After(promoted.Add(leadTime)) })
	for _, i := range slices.Backward(a.Incidents[max(n-mostCandidates, 0):n]) {
		// If a member stays down, only the moment at which it went down can explain a failover.
		during := incident.Period{From: i.Window.From, To: i.Time.Add(i.Time.Sub(i.Window.From))}
		if i.Exact {
			during = incident.Period{From: i.Time, To: i.Time}
		}
		if !i.Ongoing {
			during.To = during.To.Add(i.Lasted)
		}
		if during.Touches(before) && canDemote(i, t.Retry) {
			return idOf(i)
		}
	}

	return eventID{}
}

// canDemote reports whether an incident may have made Patroni demote its primary. A short stall cannot. An exit of etcd
// always can, because the whole host may have gone down, and because the exit invalidates the clients' auth tokens.
func canDemote(i incident.Incident, retry time.Duration) bool {
	stalls := []incident.Cause{incident.SlowDisk, incident.Paused, incident.Overload, incident.Unknown, incident.Defragmentation, incident.Handover, incident.Join}
	return !slices.Contains(stalls, i.Cause) || i.Ongoing || cmp.Or(i.Longest, i.Lasted) >= retry/3
}

// patroniImpact describes how outages and incidents affected the Patroni clusters, based on their current settings.
// Patroni's keys do not record demotions, so the texts never state as a fact that a primary was demoted.
type patroniImpact struct {
	risk.Facts
	groups   []patroni.Group // clusters with the same settings
	promoted map[eventID][]string
}

func newPatroniImpact(f risk.Facts, all []Failover) patroniImpact {
	byTimeouts := func(c patroni.Cluster) string { return c.Timeouts.Retry.String() + failsafeText(c) }
	p := patroniImpact{f, patroni.GroupBy(f.Patroni, byTimeouts), map[eventID][]string{}}
	for _, failover := range all {
		p.promoted[failover.precededBy] = append(p.promoted[failover.precededBy], failover.text(f.Now))
	}
	return p
}

func (p patroniImpact) ofOutage(o incident.Outage) (lines []string) {
	onlyFull := !slices.ContainsFunc(o.Causes, func(i incident.Incident) bool { return i.Cause != incident.FullDatabase })
	for _, g := range p.groups {
		c := g.Clusters[0]
		switch retry := c.Timeouts.Retry; {
		case onlyFull:
			g.Text = "etcd still renews leases when its database is full, so Patroni could keep its primary, but could not promote another node"
			lines = append(lines, g.String())
			continue
		case o.AtMost < retry && !o.Ongoing:
			g.Text = fmt.Sprintf("the outage was shorter than the retry_timeout of %s%s", retry, p.leaseDefectText(o.Causes...))
			lines = append(lines, g.String())
			continue
		case o.AtLeast >= retry:
			g.Text = fmt.Sprintf("the outage lasted longer than the retry_timeout of %s, so Patroni may have demoted its primary", retry)
		default:
			g.Text = fmt.Sprintf("the outage may have been longer than the retry_timeout of %s, after which Patroni demotes its primary", retry)
		}
		hint := advice.Text(failsafeText(c))
		if !c.Failsafe && c.HasFailsafe() {
			hint = advice.Of("%s. To enable it, %s", hint, g.HowToSet("failsafe_mode=true"))
		}
		lines = append(lines, g.String(), hint.String())
	}

	return lines
}

// ofIncident describes the effect of an incident that caused no outage. It ignores incidents shorter than a third of
// retry_timeout.
func (p patroniImpact) ofIncident(i incident.Incident) (lines []string) {
	length := cmp.Or(i.Longest, i.Lasted)
	if i.Ongoing {
		length = p.Now.Sub(i.Time)
	}

	for _, g := range p.groups {
		switch retry := g.Clusters[0].Timeouts.Retry; {
		case length < retry/3 || i.Member.ID == 0 || i.Cause.IsPlanned() || i.Cause == incident.FullDatabase: // a full database still renews leases
			continue
		case length < retry:
			g.Text = fmt.Sprintf("%s was unavailable for about %s, which is less than the retry_timeout of %s", i.Member, length.Round(time.Second), retry)
		default:
			g.Text = fmt.Sprintf("this lasted longer than the retry_timeout of %s, but only %s is known to have failed. "+
				"Patroni switches to another etcd member, unless this is the only one that it knows", retry, i.Member)
		}
		lines = append(lines, g.String()+p.leaseDefectText(i))
	}

	return lines
}

// leaseDefectText returns a warning if a slow disk caused an election, and that member's etcd version has the defect
// that revokes leases in this situation. Patroni then loses its leader key. Otherwise it returns "".
func (p patroniImpact) leaseDefectText(causes ...incident.Incident) string {
	for _, m := range p.Status.Cluster.Members {
		deposed := slices.ContainsFunc(causes, func(i incident.Incident) bool {
			return i.Member.ID == m.ID && i.Cause == incident.SlowDisk && i.Election
		})
		if release, err := joiner.ParseRelease(m.Details.Version); deposed && err == nil {
			for _, d := range joiner.Defects() {
				if d.Name == "leases-revoked" && d.Affects(release) {
					return fmt.Sprintf(". But in etcd %s, %s", release, d.Effect)
				}
			}
		}
	}

	return ""
}

// failsafeText says whether failsafe_mode keeps the primary writable during an outage, or would have.
func failsafeText(c patroni.Cluster) string {
	switch {
	case !c.HasFailsafe():
		return "Patroni 2 has no failsafe_mode, which keeps the primary writable in later versions"
	case c.Failsafe:
		return "failsafe_mode is currently on, which keeps the primary writable, " + c.FailsafeCondition()
	}
	return "failsafe_mode would have kept the primary writable, " + c.FailsafeCondition()
}
