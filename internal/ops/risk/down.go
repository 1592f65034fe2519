package risk

// The rules in this file are for members that are down while the others have a quorum.

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// membersDown makes one finding of the members that only need a start, and one of each that needs something else.
func (f Facts) membersDown(down []liveness) (all []Risk) {
	var plain []liveness
	for _, c := range down {
		if form := f.causeOfDown(c); form != nil {
			all = append(all, f.downRisk(*form, c))
		} else {
			plain = append(plain, c)
		}
	}

	if len(plain) > 0 {
		all = append(all, f.downRisk(f.startOrReplace(plain), plain...))
	}

	// The cluster may not list the member of such a host any more.
	lacksData := f.Status.Unmounted != nil || (f.Faults.IsDamaged && f.Disk.KeptOff == nil)
	isOwn := func(c liveness) bool { return c.ID == cmp.Or(f.Status.Self, f.Disk.MemberID) }
	if lacksData && !slices.ContainsFunc(down, isOwn) {
		all = append(all, troubleOf(MemberDown, Soon, *f.ownFaults("This host's etcd is down")))
	}
	return all
}

func (f Facts) downRisk(form advice.Form, down ...liveness) Risk {
	s := f.Status
	r := troubleOf(MemberDown, Soon, form)
	// An alarm cannot be cleared without all members, and etcd may refuse to replace one whose data differs.
	blocksOtherSteps := len(s.Alarms()) > 0 || len(s.Divergence.Differing) > 0
	if s.Tolerance < 1 || blocksOtherSteps {
		r.Urgency = Now
	}
	if s.Quorum && len(s.Alarms()) == 0 {
		r.Effect = render.StillServes
	}

	r.Members = incidentMembers(membersOf(down))
	if len(down) == 1 && down[0].ID == s.Self {
		r.Hides = f.Faults.symptoms()
	}
	r.Text = format.Join(down, "; ", func(c liveness) string {
		if !s.Quorum {
			return fmt.Sprintf("%s is not part of the quorum: %s", incidentMember(c.Member), c.Reason)
		}
		return fmt.Sprintf("%s is not part of the quorum (%s)", incidentMember(c.Member), render.Condition(s, c.Member))
	})
	if s.Quorum {
		r.Text += "; " + render.SummaryLine(s)
	}

	for _, c := range filter.Keep(down, f.mayBeGone) {
		if isHostUp := c.isStopped && f.keepsExiting(c); !isHostUp { // power cuts look like crashes too
			r.Further = append(r.Further, evictAdvice(c.Member))
		}
	}
	return r
}

func evictAdvice(m joiner.Member) advice.Advice {
	return advice.Of("If the host of %s is gone for good, and gets no replacement, run: `elastic-etcd evict %s`",
		incidentMember(m), m.ID).If(advice.HostsLost)
}

// causeOfDown returns nil if nothing suggests that a start would fail.
func (f Facts) causeOfDown(c liveness) *advice.Form {
	name := f.names(c.Member)
	if c.ID == cmp.Or(f.Status.Self, f.Disk.MemberID) && c.Health.Reached == "" {
		if form := f.ownFaults(name + " is down"); form != nil {
			return form
		}
	}

	switch {
	case c.Health.IsDisplaced():
		return &advice.Form{Verdict: name + " is down", Cause: "Another server has its address: " + c.Health.Stranger + ".",
			Steps: []advice.Advice{advice.Of("if that is its own etcd, which then logs \"cluster ID mismatch\", " +
				"this command on its host prints how to let it join: `elastic-etcd adopt`").OnHosts(c.Name)}}
	case f.isCutOff(c.Member):
		return &advice.Form{Verdict: name + " is cut off", Cause: "etcd runs there, but has no connection to the leader.",
			Steps: []advice.Advice{
				advice.Of("open TCP port %s between %s and the other members, in each host's firewall and in the network.",
					f.Status.Cluster.PeerPorts(), name),
				advice.Of("to see what happened, run there: `elastic-etcd doctor`").OnHosts(c.Name),
			}}
	case mayBeStuck(f.Status, c.Member):
		return &advice.Form{Verdict: name + " does not keep up", Cause: "It is connected to the leader, but accepts no log entries.",
			Steps: []advice.Advice{stuckAdvice(c.Member, f.Unit)}}
	case c.isStopped && f.keepsExiting(c):
		return &advice.Form{Verdict: name + " is down", Steps: []advice.Advice{
			f.crashAdvice(c.Member), advice.Of("to check its data and its settings, run there: `elastic-etcd plan`").OnHosts(c.Name),
		}}
	case !c.isStopped && !(f.mayBeGone(c) && c.suggestsOutage()):
		why := c.Advice().Or(advice.Of("to see why, run on its host: `elastic-etcd status`").OnHosts(c.Name))
		return &advice.Form{Verdict: name + " is not part of the quorum", Steps: []advice.Advice{why}}
	}
	return nil
}

// suggestsOutage reports whether the member's host may be off.
func (c liveness) suggestsOutage() bool { return c.Reason == "" || (c.MayBeDown && !c.Hangs) }

// isCutOff reports whether a member answers this host, while the leader has no connection to it.
func (f Facts) isCutOff(m joiner.Member) bool {
	c := f.Status.Cluster
	lacksConnection := slices.ContainsFunc(c.Members, func(leader joiner.Member) bool {
		return leader.ID == c.Leader && leader.Connections != nil && !leader.Connections[m.ID]
	})
	return f.Status.Quorum && m.Health.Reached != "" && lacksConnection
}

func (f Facts) startOrReplace(down []liveness) advice.Form {
	isStopped := func(c liveness) bool { return c.isStopped }
	stopped, silent := membersOf(filter.Keep(down, isStopped)), membersOf(filter.Drop(down, isStopped))
	form := advice.Form{Verdict: f.names(membersOf(down)...) + byNumber(len(down), " is down", " are down")}
	if holder, isHeld := f.Status.Cluster.Holder(); isHeld && len(down) == 1 && holder.ID == down[0].ID {
		form.Cause = "Its host has the restart lock, so it may only be restarting."
	}

	if len(stopped) > 0 {
		start := advice.Of("start etcd on %s.", f.names(stopped...))
		if f.Unit != "" {
			start = advice.Of("start etcd on %s: `systemctl start %s`", f.names(stopped...), f.Unit)
		}
		form.Steps = []advice.Advice{
			start.OnHosts(memberNames(stopped)...),
			advice.Of("if it does not start, see why on that host: `elastic-etcd status`").OnHosts(memberNames(stopped)...),
		}
	}

	if len(silent) > 0 {
		form.Steps = append(form.Steps, advice.Of("start %s. If %s on, check etcd there, the network and the firewall.",
			f.names(silent...), byNumber(len(silent), "it is", "they are")))
	}

	form.Steps = append(form.Steps, f.replaceHosts(membersOf(filter.Keep(down, f.mayBeGone))))
	return form
}

// replaceHosts returns the step for members whose hosts may be lost. Its setup command keeps those hosts in --hosts,
// because the length of that list is the size of the cluster. The new host then finds the cluster full, and removes a
// dead member.
func (f Facts) replaceHosts(lost []joiner.Member) advice.Advice {
	condition := "if a host is lost for good"
	if len(lost) == 1 {
		condition = "if " + f.names(lost...) + " is lost for good"
	}

	switch s, host := f.Status, f.Setup; {
	case len(lost) == 0:
		return nil
	case host.InGroup:
		return advice.Of("%s, let the group launch a new host, which replaces it.", condition)
	case host.SecretFile == "":
		return advice.Of("%s, configure a new host like the members, without --new. It replaces the lost one.", condition)
	default:
		line := render.SetupLine(s.Cluster, cmp.Or(s.Cluster.Size, max(host.Size, s.Voters)))
		return advice.Of("%s, replace it. Copy %s to a new host as etcd.secret, and run there: %s",
			condition, host.SecretFile, line.On(advice.ThoseHosts).If(advice.AsStated))
	}
}

// expiredMembers reports the members that clients cannot reach because of the dates of a certificate.
func expiredMembers(f Facts) []Risk {
	ids := ExpiredMembers(f.Status, f.Failures)
	expired := filter.Keep(f.Status.Cluster.Members, func(m joiner.Member) bool { return slices.Contains(ids, m.ID) })
	if len(expired) == 0 || f.hasFirstAid(CertificateEnds) {
		return nil
	}

	renew := advice.Of("renew the certificate on %s with your CA.", f.names(expired...))
	if f.HasSecret {
		renew = advice.Of("renew the certificate on %s, which needs no restart: `elastic-etcd maintain`; "+
			"and start the timer that does so in time: `systemctl enable --now elastic-etcd-maintain.timer`", f.names(expired...))
	}

	r := troubleOf(CertificateEnds, Now, advice.Form{
		Verdict: "The certificate of " + f.names(expired...) + " has expired",
		Effect:  "Clients can connect only to the other members.",
		Steps: []advice.Advice{
			renew.OnHosts(memberNames(expired)...), advice.Of("if that does not help, compare the clocks of the hosts: `date -u`"),
		},
	})
	r.Members, r.Harms, r.Hides = incidentMembers(expired), true, []Code{MemberDown, Unreachable}
	return []Risk{r}
}

// names calls members as the table of status does.
func (f Facts) names(members ...joiner.Member) string {
	var names []string
	for _, m := range rollout.ByName(members) {
		name := render.MemberName(joiner.Cluster{Members: f.knownMembers()}, m.ID)
		if m.ID == f.Status.Self {
			name += " (this host)"
		}
		names = append(names, name)
	}
	return format.List(names)
}

func membersOf(all []liveness) (members []joiner.Member) {
	for _, c := range all {
		members = append(members, c.Member)
	}
	return members
}

func memberNames(members []joiner.Member) (names []string) {
	for _, m := range members {
		names = append(names, m.Name)
	}
	return names
}

func byNumber(n int, singular, plural string) string {
	if n == 1 {
		return singular
	}
	return plural
}
