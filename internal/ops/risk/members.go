package risk

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// size reports a single voter or an even number of voters. It reports nothing while a member is joining, because the
// number is about to change.
func size(f Facts) []Risk {
	s := f.Status
	if !s.Quorum || s.Cluster.InFlight() || s.Voters != len(s.Cluster.Members) {
		return nil
	}

	switch {
	case s.Voters == 1:
		return aboutCluster(SingleVoter, Advice, "a cluster of 1 member cannot tolerate any failure", f.howToGrow(3))
	case s.Voters%2 == 0:
		urgency := Soon
		if f.Group && s.Voters > 2 { // normal while a new host and the host that it replaces both run
			urgency = Advice
		}
		return aboutCluster(EvenSize, urgency, fmt.Sprintf("a cluster of %d members tolerates no more failures than a cluster of %d", s.Voters, s.Voters-1),
			advice.Of("Use an odd number of members. %s", f.howToGrow(s.Voters+1)))
	}

	return nil
}

func (f Facts) howToGrow(size int) advice.Advice {
	if f.Group {
		return advice.Of("Unless the group is replacing a host, set its number of hosts to %d.", size)
	}

	if stored := f.Status.Cluster.Size; stored >= size {
		return advice.Of("The cluster has room for %[1]d members, so let new hosts join. To see how, run: "+
			"`elastic-etcd resize --dry-run %[1]d`", stored).If(advice.AsStated)
	}

	how := advice.Of("To grow to %[1]d members, set --cluster-size=%[1]d on all hosts, and let a new host join.", size)
	if f.HasSecret || f.SignsOnly {
		how = advice.Of("To grow to %[1]d members, run this, and then the command that it prints: "+
			"`elastic-etcd resize %[1]d`", size).If(advice.AsStated)
	}

	if f.Status.Self == 0 { // this machine is not a member, so its settings may differ from those of the members
		return advice.Of("If the members run with --group, set the group's number of hosts to %d. Otherwise: %s", size, how)
	}
	return how
}

func alarms(f Facts) (all []Risk) {
	for _, alarm := range f.Status.Alarms() {
		form := advice.Form{Verdict: "The cluster has the alarm " + alarm, Effect: "It accepts no writes."}
		switch {
		case alarm == joiner.AlarmNoSpace && f.hasFirstAid(Alarm):
			continue
		case alarm == joiner.AlarmNoSpace:
			form = firstaid.FullDatabase(advice.Of("if that frees too little, raise the quota: %s",
				advice.Line(clusterconf.RaiseCommand(f.Status.Cluster.Members)).If(advice.AsStated)))
			form = f.withMembersThatStayFull(form)
		case alarm == joiner.AlarmRecovery:
			form.Steps = advice.Texts("run the same elastic-etcd recover command again.")
		default:
			form.Steps = []advice.Advice{advice.Of("replace the member whose data is wrong. To find it, run: " +
				"`elastic-etcd maintain --hashes=now`")}
		}

		r := troubleOf(Alarm, Now, form)
		r.Members = f.membersWhere(func(m joiner.Member) bool { return slices.Contains(m.Alarms, alarm) })
		r.Text, r.Harms = "the cluster has the alarm "+alarm+", and accepts no writes", true
		if alarm == joiner.AlarmNoSpace && f.Unadopted == nil {
			r.Further = append(r.Further, advice.Of("To see why the timers have not freed it, run on the host of a full member: "+
				"`journalctl -n 20 -u %s`", maintainService).On(advice.ThoseHosts))
		}
		all = append(all, r)
	}

	return all
}

// withMembersThatStayFull names the members that keep the alarm NOSPACE on although others have been defragmented. Their
// hosts lack the timer, or the room, and only a command there can check that.
func (f Facts) withMembersThatStayFull(form advice.Form) advice.Form {
	var smallest int64
	for _, m := range f.Status.Cluster.Members {
		if size := m.Details.DBSize; size > 0 && !m.Learner {
			smallest = min(cmp.Or(smallest, size), size)
		}
	}

	full := f.membersWhere(func(m joiner.Member) bool {
		percent, isKnown := m.Details.QuotaPercent()
		isLarge := !isKnown || percent >= joiner.FullPercent
		return !m.Learner && isLarge && m.Details.DBSize > smallest*3/2 // files that were not defragmented differ too
	})
	if len(full) == 0 {
		return form
	}

	var names []string
	for _, m := range full {
		names = append(names, m.Name)
	}
	form.Cause = fmt.Sprintf("The database of %s stays full, although others have been freed. "+
		"Its host may lack the timer of maintain, or the disk space for a copy of the current keys.", joinNames(full))
	form.Steps[0] = advice.Of("on the host of %s, run: `elastic-etcd maintain --nospace`", joinNames(full)).OnHosts(names...)
	return form
}

const nearQuotaPercent = 80

func nearQuota(f Facts) (all []Risk) {
	if slices.Contains(f.Status.Alarms(), joiner.AlarmNoSpace) {
		return nil
	}

	for _, m := range f.Status.Cluster.Members {
		percent, known := m.Details.QuotaPercent()
		if !known || percent < nearQuotaPercent {
			continue
		}
		urgency := Soon
		if percent >= 95 {
			urgency = Now
		}
		remedy := advice.Of("Delete keys, set auto-compaction-retention for etcd, or raise its quota-backend-bytes.")
		if f.canConfigure() {
			remedy = advice.Of("Delete keys, shorten auto-compaction-retention, or raise the quota: %s",
				advice.Line(clusterconf.Values{clusterconf.Quota: fmt.Sprint(2 * m.Details.DBQuota)}.SetCommand()))
		}
		if db := m.Details; db.DBInUse > 0 && db.DBInUse <= db.DBSize/5*4 {
			remedy = advice.Of("Much of the database file is unused. On its host, run: " +
				"`elastic-etcd maintain --defrag=now`").On(advice.ThoseHosts)
		}
		text := fmt.Sprintf("the database of %s uses %s. At 100%% of this quota, the cluster stops accepting writes", incidentMember(m), render.QuotaText(m.Details))
		all = append(all, aboutMember(m, NearQuota, urgency, text, remedy))
	}

	return all
}

// neverCompacts is only advice while there is much room, because a client may compact, or need the whole history.
func neverCompacts(f Facts) []Risk {
	members := f.membersWhere(func(m joiner.Member) bool { return f.Status.Cluster.API != "v2" && f.hostInfoOf(m.ID).NeverCompacts })
	halfFull := f.membersWhere(func(m joiner.Member) bool { return m.Details.DBQuota > 0 && m.Details.DBInUse >= m.Details.DBQuota/2 })
	urgency := Advice
	if len(halfFull) > 0 {
		urgency = Soon
	}

	remedy := advice.Of("In etcd's settings on each host, "+
		"set auto-compaction-mode to periodic and auto-compaction-retention to 1h. %s", f.restartEachAdvice())
	command := clusterconf.Values{clusterconf.CompactionMode: "periodic", clusterconf.CompactionRetention: "1h"}.SetCommand()
	switch {
	case f.canConfigureOn(members, clusterconf.CompactionRetention):
		remedy = advice.Of("Run: `%s`", advice.Shell(command))
	case f.followCluster(members, clusterconf.CompactionRetention):
		remedy = advice.Of("Once the alarm is cleared, run: `%s`", advice.Shell(command))
	}

	return aboutMembers(members, NeverCompacts, urgency, "etcd on "+joinNames(members)+" never compacts its history. "+
		"Unless a client does that, old revisions will fill the quota, and the cluster will then accept no writes", remedy)
}

// retentionTooLong reports a number of hours that was probably meant as a number of revisions.
func retentionTooLong(f Facts) []Risk {
	const suspicious = 1000
	members := f.membersWhere(func(m joiner.Member) bool {
		return f.setting(m, clusterconf.CompactionMode).Value == "periodic" && f.setting(m, clusterconf.CompactionRetention).Number() >= suspicious
	})
	return aboutMembers(members, RetentionTooLong, Advice,
		fmt.Sprintf("etcd on %s keeps %d hours of history or more, which may fill the quota, because a periodic retention without a unit counts hours",
			joinNames(members), suspicious),
		advice.Of("Give auto-compaction-retention a unit, as in 1h, "+
			"or set it together with auto-compaction-mode=revision."))
}

func authOff(f Facts) []Risk {
	decliners := f.membersWhere(func(m joiner.Member) bool { return f.hostInfoOf(m.ID).DeclinesAuth })
	switch auth := f.Status.Auth; {
	case auth == joiner.AuthDue:
		return aboutCluster(AuthOff, Soon, "auth should be on, but is still off",
			advice.Of("Run: `elastic-etcd maintain`"))
	case auth != joiner.AuthOff, f.DeclinesAuth, len(decliners) > 0:
		return nil
	case f.HasSecret:
		return aboutCluster(AuthOff, Soon, "auth is off: any client with a certificate derived from the secret can read and write all keys",
			advice.Of("If that is intended, set ELASTIC_ETCD_AUTH=no. Otherwise give each application a login, "+
				"and run: `elastic-etcd auth enable`"))
	case f.RequiresCertificates: // the operator's CA admits the clients, and auth would lock out kube-apiserver
		return nil
	}
	return aboutCluster(AuthOff, Advice, "auth is off: any client that can connect can read and write all keys",
		advice.Of("If that is intended, set ELASTIC_ETCD_AUTH=no. Otherwise give each application a user, "+
			"and enable auth with etcdctl."))
}

func keptLogins(f Facts) []Risk {
	if f.Logins.Bytes == 0 {
		return nil
	}
	return aboutCluster(KeptLogins, Soon, render.LoginsText(f.Logins), advice.Of("Let %s",
		render.LoginsRemedy(f.canConfigure())))
}

func staleHosts(f Facts) []Risk {
	if f.Status.StaleHosts == nil {
		return nil
	}

	line := render.CurrentHostsLine(f.Status)
	remedy := advice.Of("Give new hosts the current list, and store it on each member that warns of this: %s",
		advice.Line(line).On(advice.EachHost).If(advice.AsStated))
	if f.Status.StaleHosts.HasHook {
		remedy = advice.Of("On new hosts and on this one, put %s into the hook's line. Then run: "+
			"`systemctl daemon-reload`", line).If(advice.AsStated)
	}
	return aboutCluster(StaleHosts, Soon, render.StaleHostsText(f.Status), remedy)
}

// outdatedEtcd is only advice, because the cluster works, and a move needs planning.
func outdatedEtcd(f Facts) []Risk {
	warning, outdated := etcdbin.OutdatedMember(f.Status.Cluster)
	if !outdated {
		return nil
	}
	return aboutCluster(OutdatedEtcd, Advice, warning.Text, advice.Of("To get a fixed one, %s", warning.Hint))
}

// defects reports known etcd defects. They are only advice, because the etcd of every stable distribution has some, and
// most of them matter only in rare operations.
func defects(f Facts) []Risk {
	var list []string
	affected := map[joiner.ID]bool{}
	for _, e := range f.Status.Exposures() {
		list = append(list, e.Defect.Name)
		for _, m := range e.Members {
			affected[m.ID] = true
		}
	}
	members := f.membersWhere(func(m joiner.Member) bool { return affected[m.ID] })
	text := fmt.Sprintf("the etcd version on %s has %s: %s",
		joinNames(members), format.Count(len(list), "known defect", "known defects"), strings.Join(list, ", "))
	return aboutMembers(members, Defects, Advice, text, advice.Of("To see their effects and how to fix them, run: "+
		"`elastic-etcd status --defects`"))
}

// promotionTime is how long the promotion of a learner that has caught up may take.
const promotionTime = 20 * time.Second

// learners reports each learner that is not about to be promoted.
func learners(f Facts) (all []Risk) {
	s := f.Status
	size := cmp.Or(s.Cluster.Size, f.Size)
	hasAllVoters := size > 0 && s.Healthy >= size
	for _, m := range s.Cluster.Members {
		if !s.Quorum || !m.Learner || f.isJoining(m) {
			continue
		}
		text := fmt.Sprintf("%s is a learner, so it is not part of the quorum and serves no writes; %s", incidentMember(m), render.SummaryLine(s))
		urgency := Soon
		remedy := Remedy{advice.Of("To promote it to a voter, or to see why that fails, run on its host: " +
			"`elastic-etcd promote`").On(advice.ThoseHosts)}
		switch {
		case !m.Health.Following && m.Health.Reached == "":
			c := f.liveness(m)
			remedy = f.downRisk(*cmp.Or(f.causeOfDown(c), new(f.startOrReplace([]liveness{c}))), c).Remedy
			remedy = append(remedy, evictAdvice(m))
		case hasAllVoters:
			urgency = Advice
			remedy = Remedy{advice.Of("The cluster already has its configured size of %d without it. "+
				"Unless it is meant to stay a learner, grow the cluster, or run on its host: `elastic-etcd leave`",
				size).On(advice.ThoseHosts)}
		}
		all = append(all, aboutMember(m, LearnerStays, urgency, text, remedy...))
	}

	return all
}

// isJoining reports whether a learner's join is still in progress. The membership lock alone does not prove that,
// because it expires only two minutes after a failed promotion.
func (f Facts) isJoining(m joiner.Member) bool {
	v := f.HealthSample[m.ID]
	isOverdue := m.Health.Following && !v.Started.IsZero() && f.Now.Add(v.ClockAhead).Sub(v.Started) > promotionTime
	return f.Status.Cluster.InFlight() && !isOverdue
}

func deadGateways(f Facts) (risks []Risk) {
	for _, m := range f.Status.Cluster.Members {
		if why, isDead := f.DeadGateways[m.ID]; isDead {
			risks = append(risks, aboutMember(m, GatewayDead, Now,
				fmt.Sprintf("the JSON gateway of %s does not work, so Patroni cannot use that member: %s", incidentMember(m), why),
				advice.Of("on its host, correct enable-grpc-gateway, "+
					"the proxy variables or the certificate of etcd, and run: `elastic-etcd restart`").On(advice.ThoseHosts)))
		}
	}
	return risks
}

// oldRestartLock reports a restart lock that was probably forgotten. The lock's timestamp comes from another host's
// clock, which may be wrong. So a lock also counts as old once the lease under which it was taken has expired.
func oldRestartLock(f Facts) []Risk {
	c := f.Status.Cluster
	holder, held := c.Holder()
	if !held || !f.Status.Quorum {
		return nil
	}

	leaseIsLive := c.Lock != nil && c.Lock.Purpose == joiner.ToStop && c.Lock.Left > 0
	age := f.Now.Sub(c.RestartLock.Since)
	isOld := !c.RestartLock.Since.IsZero() && age > joiner.LockTime
	if leaseIsLive && !isOld {
		return nil
	}

	text := fmt.Sprintf("the host of %s holds the restart lock, but its etcd has not stopped", incidentMember(holder))
	if isOld {
		text += " (locked since " + c.RestartLock.Since.UTC().Format(time.DateTime) + " UTC)"
	}

	text += ". Until the lock is released, no other host can restart, upgrade, defragment, leave or take the lock to reboot"
	return []Risk{aboutMember(holder, RestartLockOld, Soon, text, advice.Of("If that etcd is not about to stop, "+
		"run on its host: `elastic-etcd hold --release`").On(advice.ThoseHosts))}
}

var tokenCodes = map[joiner.TokenProblemKind]Code{
	joiner.TokenLost: TokenLost, joiner.TokenOutdated: TokenOutdated, joiner.TokenUnreachable: TokenUnreachable,
}

// token reports a discovery token with which no new host can join. In a group that is urgent, because the cloud may
// terminate a host at any time, and its member then leaves without a replacement. An outage of the service may end by
// itself.
func token(f Facts) []Risk {
	problem := f.Status.Token
	if problem == nil {
		return nil
	}
	urgency := Soon
	if f.Group && problem.Kind != joiner.TokenUnreachable {
		urgency = Now
	}
	return aboutCluster(tokenCodes[problem.Kind], urgency, problem.Text, problem.Advice().Capitalized())
}

// certificateIsUser reports that this host's member has the defect gateway-lends-login, with a user to lend.
func certificateIsUser(f Facts) (all []Risk) {
	for _, c := range f.Certificates {
		if _, isUser := f.OwnAuth.Users[c.GatewayUser]; isUser && f.OwnAuth.On {
			text := fmt.Sprintf("a client of this host's JSON gateway gets the rights of the user %q without a login, "+
				"because that is the common name in %s", c.GatewayUser, format.Printable(c.File))
			all = append(all, aboutCluster(CertificateIsUser, Now, text,
				advice.Of("Give etcd a certificate with another common name, and run: `elastic-etcd restart`"))...)
		}
	}
	return all
}
