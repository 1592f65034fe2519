package risk

// These rules are about the members and their data. status shows most of their facts, too.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// size is silent while a member joins, because the number of voters is about to change.
func size(f Facts) []Risk {
	s := f.Status
	if !s.Quorum || s.Cluster.InFlight() || s.Voters != len(s.Cluster.Members) {
		return nil
	}
	grow := func(to int) string {
		if f.Group {
			return fmt.Sprintf("Unless the group is replacing a host, set its number of hosts to %d.", to)
		}
		how := "For %[1]d, give all hosts --cluster-size=%[1]d, and let a new one join."
		if f.HasSecret {
			how = "For %[1]d, run this, and then the line that it prints: elastic-etcd resize %[1]d"
		}
		if s.Self == 0 { // the settings of this machine need not be those of the members
			how = "If the members run with --group, set its number of hosts to %[1]d. Otherwise: " + how
		}
		return fmt.Sprintf(how, to)
	}
	switch {
	case s.Voters == 1:
		return aboutCluster(SingleVoter, Advice, "a cluster of 1 member survives no failure", grow(3))
	case s.Voters%2 == 0:
		urgency := Soon
		if f.Group && s.Voters > 2 { // normal while a new host runs beside the one that it replaces
			urgency = Advice
		}
		return aboutCluster(EvenSize, urgency, fmt.Sprintf("a cluster of %d members survives no more failures than one of %d", s.Voters, s.Voters-1),
			"Use an odd number. "+grow(s.Voters+1))
	}
	return nil
}

func alarms(f Facts) (all []Risk) {
	remedies := map[string]string{
		joiner.AlarmNoSpace:  "Run: elastic-etcd maintain --nospace",
		joiner.AlarmRecovery: "Run the same elastic-etcd recover apply again.",
	}
	for _, alarm := range f.Status.Alarms() {
		raisers := f.members(func(m joiner.Member) bool { return slices.Contains(m.Alarms, alarm) })
		remedy := cmp.Or(remedies[alarm], "Replace the member whose data is wrong. To find it, run: elastic-etcd maintain --hashes=now")
		all = append(all, Risk{Alarm, Now, raisers, "the cluster has the alarm " + alarm + ", and takes no writes", remedy})
	}
	return all
}

// hashesDiffer leaves out the members that were removed since the comparison.
func hashesDiffer(f Facts) []Risk {
	const again = " Then run: elastic-etcd maintain --hashes=now"
	suspects := f.members(func(m joiner.Member) bool {
		return f.Status.Voters > 1 && slices.ContainsFunc(f.Hashes.Differing, func(d incident.Member) bool { return d.ID == m.ID })
	})
	if f.Hashes.Tied {
		return about(suspects, HashesDiffer, Now, "the data of "+names(suspects)+" differs, and no majority tells which is right",
			"Compare their keys, and replace the wrong member."+again)
	}
	return about(suspects, HashesDiffer, Now, "the data of "+names(suspects)+" differs from that of the others",
		"Replace that member, by elastic-etcd leave on its host."+again)
}

func nearQuota(f Facts) (all []Risk) {
	if slices.Contains(f.Status.Alarms(), joiner.AlarmNoSpace) {
		return nil
	}
	for _, m := range f.Status.Cluster.Members {
		percent, known := m.Details.QuotaPercent()
		if !known || percent < 80 {
			continue
		}
		urgency := Soon
		if percent >= 95 {
			urgency = Now
		}
		remedy := "Delete keys, set auto-compaction-retention for etcd, or raise its quota-backend-bytes."
		if db := m.Details; db.DBInUse > 0 && db.DBInUse <= db.DBSize/5*4 {
			remedy = "Much of the file is free. On its host, run: elastic-etcd maintain --defrag=now"
		}
		text := fmt.Sprintf("the database of %s takes %s, and at 100%% the cluster takes no writes", named(m), render.QuotaText(m.Details))
		all = append(all, aboutMember(m, NearQuota, urgency, text, remedy))
	}
	return all
}

func certificates(f Facts) (all []Risk) {
	notice, remedy := 14*24*time.Hour, "Renew it. etcd reads the new file by itself."
	if f.CertLifetime > 0 { // it is renewed after half of that
		notice, remedy = min(notice, f.CertLifetime/3), "On its host, check that "+maintainTimer+" runs, and run: elastic-etcd maintain"
	}
	for _, m := range f.listed() {
		ends := m.Details.CertificateEnds
		if ends.IsZero() && m.ID == cmp.Or(f.Status.Self, f.Disk.MemberID) {
			ends = f.Status.CertificateEnds
		}
		left := ends.Sub(f.Now)
		if ends.IsZero() || left >= notice {
			continue
		}
		urgency := Soon
		if left < notice/7 {
			urgency = Now
		}
		all = append(all, aboutMember(m, CertificateEnds, urgency, fmt.Sprintf("the certificate of %s: %s", named(m), render.Validity(ends, f.Now)), remedy))
	}
	return all
}

func authOff(f Facts) []Risk {
	decliners := f.members(func(m joiner.Member) bool { return f.host(m.ID).DeclinesAuth })
	switch auth := f.Status.Auth; {
	case auth == joiner.AuthDue:
		return aboutCluster(AuthOff, Soon, "auth is due and still off", "Run: elastic-etcd maintain")
	case auth != joiner.AuthOff, f.DeclinesAuth, len(decliners) > 0:
		return nil
	case f.HasSecret:
		return aboutCluster(AuthOff, Soon, "auth is off: every certificate from the secret may use all keys",
			"If that is wanted, set ELASTIC_ETCD_AUTH=no. Otherwise give each application its login, and run: elastic-etcd auth enable")
	}
	return aboutCluster(AuthOff, Advice, "auth is off: every client that the port admits may use all keys",
		"If that is wanted, set ELASTIC_ETCD_AUTH=no. Otherwise give each application a user, and switch auth on with etcdctl.")
}

func keptLogins(f Facts) []Risk {
	if f.Logins.Bytes == 0 {
		return nil
	}
	return aboutCluster(KeptLogins, Soon, render.LoginsText(f.Logins), "Let "+render.LoginsRemedy+".")
}

func staleHosts(f Facts) []Risk {
	if f.Status.StaleHosts == nil {
		return nil
	}
	return aboutCluster(StaleHosts, Soon, render.StaleHostsText(f.Status), "On new hosts and on this one, use: "+render.NewHostLine(f.Status))
}

// defects are advice, because the etcd of each stable distribution has some, and most matter only in rare operations.
func defects(f Facts) []Risk {
	var list []string
	affected := map[joiner.ID]bool{}
	for _, e := range f.Status.Exposures() {
		list = append(list, e.Defect.Name)
		for _, m := range e.Members {
			affected[m.ID] = true
		}
	}
	members := f.members(func(m joiner.Member) bool { return affected[m.ID] })
	text := fmt.Sprintf("the etcd of %s has %s: %s", names(members), format.Count(len(list), "known defect", "known defects"), strings.Join(list, ", "))
	return about(members, Defects, Advice, text, "To see what they do, and how to be rid of them, run: elastic-etcd status --defects")
}

// promotionTime is how long the promotion of a learner that has caught up may take.
const promotionTime = 20 * time.Second

// learners names each learner that is not about to become a voter.
func learners(f Facts) (all []Risk) {
	s := f.Status
	size := cmp.Or(s.Cluster.Size, f.Size)
	hasAllVoters := size > 0 && s.Healthy >= size
	for _, m := range s.Cluster.Members {
		if !s.Quorum || !m.Learner || f.isJoining(m) {
			continue
		}
		text := fmt.Sprintf("%s is a learner, so it does not count for the quorum and serves no writes; %s", named(m), render.VerdictLine(s))
		urgency, remedy := Soon, "On its host, run this, which makes it a voter or says why not: elastic-etcd promote"
		switch {
		case !m.Health.Following && m.Health.Reached == "":
			remedy = f.revive(f.contact(m))
		case hasAllVoters:
			urgency, remedy = Advice, fmt.Sprintf("The cluster has its size of %d without it. Unless it is meant to stay a learner, grow the cluster, or run on its host: elastic-etcd leave", size)
		}
		all = append(all, aboutMember(m, LearnerStays, urgency, text, remedy))
	}
	return all
}

// isJoining reports whether a learner is on its way. The membership-change lock alone does not show
// that, because it outlasts a failed promotion by two minutes.
func (f Facts) isJoining(m joiner.Member) bool {
	v := f.Vitals[m.ID]
	isOverdue := m.Health.Following && !v.Started.IsZero() && f.Now.Add(v.ClockAhead).Sub(v.Started) > promotionTime
	return f.Status.Cluster.InFlight() && !isOverdue
}

func deadGateways(f Facts) []Risk { return OfGateways(f.Status, f.DeadGateways) }

// OfGateways returns a risk for each result of Host.DeadGateways.
func OfGateways(s joiner.Status, dead map[joiner.ID]string) (risks []Risk) {
	for _, m := range s.Cluster.Members {
		if why, isDead := dead[m.ID]; isDead {
			risks = append(risks, aboutMember(m, GatewayDead, Now, fmt.Sprintf("the JSON gateway of %s does not work, so Patroni cannot use that member: %s", named(m), why),
				"on its host, correct enable-grpc-gateway, the proxy variables or the certificate of etcd, and run: elastic-etcd restart"))
		}
	}
	return risks
}

// oldRestartLock names a lock that was probably forgotten. Its age is by the clock of another host, so a
// lock also counts as old once the lease with which it was taken has expired.
func oldRestartLock(f Facts) []Risk {
	c := f.Status.Cluster
	holder, held := c.Holder()
	if !held || !f.Status.Quorum {
		return nil
	}
	leased := c.Intent != nil && c.Intent.Purpose == joiner.ToStop && c.Intent.Left > 0
	age := f.Now.Sub(c.Hold.Since)
	isOld := !c.Hold.Since.IsZero() && age > joiner.IntentTime
	if leased && !isOld {
		return nil
	}
	text := fmt.Sprintf("the host of %s has the restart lock (a hold), and its etcd has not stopped", named(holder))
	if isOld {
		text += " since " + c.Hold.Since.UTC().Format(time.DateTime) + " UTC"
	}
	text += ", so no other host can restart, upgrade, defragment, leave or take the lock to reboot"
	return []Risk{aboutMember(holder, RestartLockOld, Soon, text, "If that etcd is not about to stop, run on its host: elastic-etcd hold --release")}
}
