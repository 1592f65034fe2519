package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/joiner"
)

// Failover is a promotion in Patroni's history, which records a switchover in the same way.
type Failover struct {
	patroni.Promotion
	Cluster string  // its directory in etcd
	after   eventID // the outage or incident that it followed, if any
}

// eventID identifies an incident, or with its time alone an outage.
type eventID struct {
	time   int64
	member joiner.ID
	cause  incident.Cause
}

func idOf(i incident.Incident) eventID { return eventID{i.Time.UnixNano(), i.Member.ID, i.Cause} }

// Explained reports whether it followed an outage, or an incident that can have caused it.
func (f Failover) Explained() bool { return f.after != eventID{} }

func (f Failover) text(now time.Time) string {
	return fmt.Sprintf("%.100s: Patroni promoted %.80s at %s", f.Cluster, cmp.Or(f.Node, "a node"), clock(f.Time, now))
}

// failovers returns the promotions in a period, the oldest first.
func failovers(clusters []patroni.Cluster, in incident.Period, a incident.Analysis) (all []Failover) {
	for _, c := range clusters {
		for _, p := range c.Promotions {
			if in.Touches(incident.Period{From: p.Time.Add(-clockSlack), To: p.Time}) {
				all = append(all, Failover{p, c.Dir, explain(p.Time, c.Timeouts, a)})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Failover) int { return a.Time.Compare(b.Time) })
	return all
}

// explain returns the outage that a promotion followed, or else the last incident that can have caused it.
// Patroni promotes a node once etcd accepts writes and the leader key has expired.
func explain(promoted time.Time, t patroni.Timeouts, a incident.Analysis) eventID {
	const toPromote, mostCandidates = 30 * time.Second, 200
	before := incident.Period{From: promoted.Add(-t.TTL - t.LoopWait - toPromote), To: promoted.Add(clockSlack)}
	n := sort.Search(len(a.Outages), func(i int) bool { return a.Outages[i].From.After(before.To) })
	if n > 0 && a.Outages[n-1].Touches(before) {
		return eventID{time: a.Outages[n-1].From.UnixNano()}
	}
	n = sort.Search(len(a.Incidents), func(i int) bool { return a.Incidents[i].Time.After(promoted.Add(leadTime)) })
	for _, i := range slices.Backward(a.Incidents[max(n-mostCandidates, 0):n]) {
		// A member that stays down explains a failover only at the beginning.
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

// canDemote rules out short stalls. The end of an etcd can be that of its whole host, and it also ends the logins.
func canDemote(i incident.Incident, retry time.Duration) bool {
	stalls := []incident.Cause{incident.SlowDisk, incident.Paused, incident.Overload, incident.Unknown, incident.Defragmentation, incident.Handover, incident.Join}
	return !slices.Contains(stalls, i.Cause) || i.Ongoing || cmp.Or(i.Longest, i.Lasted) >= retry/3
}

// impact says what events meant for the clusters of Patroni, by their settings of today. The keys do not record
// a demotion, so it never claims one.
type impact struct {
	risk.Facts
	alike    []patroni.Group // clusters with the same settings
	promoted map[eventID][]string
}

func newImpact(f risk.Facts, all []Failover) impact {
	p := impact{f, patroni.GroupBy(f.Patroni, func(c patroni.Cluster) string { return c.Timeouts.Retry.String() + failsafe(c) }), map[eventID][]string{}}
	for _, failover := range all {
		p.promoted[failover.after] = append(p.promoted[failover.after], failover.text(f.Now))
	}
	return p
}

func (p impact) ofOutage(o incident.Outage) (lines []string) {
	onlyFull := !slices.ContainsFunc(o.Causes, func(i incident.Incident) bool { return i.Cause != incident.FullDatabase })
	for _, g := range p.alike {
		c := g.Clusters[0]
		switch retry := c.Timeouts.Retry; {
		case onlyFull:
			g.Text = "etcd renews leases with a full database, so Patroni could keep its primary, but not promote another"
			lines = append(lines, g.String())
			continue
		case o.AtMost < retry && !o.Ongoing:
			g.Text = fmt.Sprintf("the outage was within the retry_timeout of %s%s", retry, p.revocation(o.Causes...))
			lines = append(lines, g.String())
			continue
		case o.AtLeast >= retry:
			g.Text = fmt.Sprintf("the outage outlasted the retry_timeout of %s, so Patroni may have demoted its primary", retry)
		default:
			g.Text = fmt.Sprintf("the outage may have been longer than the retry_timeout of %s, after which Patroni demotes its primary", retry)
		}
		advice := failsafe(c)
		if !c.Failsafe && c.HasFailsafe() {
			advice += ". To set it, " + g.HowToSet("failsafe_mode=true")
		}
		lines = append(lines, g.String(), advice)
	}
	return lines
}

// ofIncident is for an incident without an outage. Less than a third of retry_timeout is not worth a line.
func (p impact) ofIncident(i incident.Incident) (lines []string) {
	length := cmp.Or(i.Longest, i.Lasted)
	if i.Ongoing {
		length = p.Now.Sub(i.Time)
	}
	for _, g := range p.alike {
		switch retry := g.Clusters[0].Timeouts.Retry; {
		case length < retry/3 || i.Member.ID == 0 || i.Cause.Ordered() || i.Cause == incident.FullDatabase: // which still renews leases
			continue
		case length < retry:
			g.Text = fmt.Sprintf("%s was out for about %s, which is within the retry_timeout of %s", i.Member, length.Round(time.Second), retry)
		default:
			g.Text = fmt.Sprintf("this outlasted the retry_timeout of %s, but only %s is known to have failed. Patroni turns to the next member of etcd, unless it knows only this one", retry, i.Member)
		}
		lines = append(lines, g.String()+p.revocation(i))
	}
	return lines
}

// revocation names the defect by which the stall of etcd's leader costs Patroni its leader key.
func (p impact) revocation(causes ...incident.Incident) string {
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

func failsafe(c patroni.Cluster) string {
	switch {
	case !c.HasFailsafe():
		return "Patroni 2 has no failsafe_mode, with which later ones keep the primary writable"
	case c.Failsafe:
		return "failsafe_mode is on today, which keeps the primary writable, " + c.FailsafeCondition()
	}
	return "failsafe_mode would have kept the primary writable, " + c.FailsafeCondition()
}
