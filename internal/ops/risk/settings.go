package risk

// The rules in this file compare the hosts' settings, and advise config set where it would work.

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// SettingsFacts is what the hosts' signed reports say. The zero value means that nothing is known.
type SettingsFacts struct {
	IsKnown       bool
	Record        clusterconf.Record
	Reports       map[joiner.ID]clusterconf.Report
	Disagreements []clusterconf.Disagreement
	// AllReport means that every member's host takes the cluster's settings.
	AllReport bool
	// OtherSecrets is read only if the secret just signs. A host with another secret for TLS cannot reach the cluster.
	OtherSecrets map[joiner.ID][]string
}

// ReadSettings makes one request, and none without the secret. It reads no file, so it takes this host's values from its
// last report too.
func ReadSettings(ctx context.Context, h *host.Host, s joiner.Status) (f SettingsFacts) {
	if !h.Settings().CanSign() || !s.Quorum || s.Cluster.API == "v2" {
		return f
	}
	stored, err := h.SettingsStore(s.Cluster).Read(ctx, h.Settings().Cluster.Copy)
	if err != nil {
		return f
	}
	f = NewSettingsFacts(stored.Newest.Record, s.Cluster.Members, stored.Reports)
	if h.Settings().SecretMode == settings.SecretSigns {
		f.OtherSecrets = stored.OtherSecrets
	}
	return f
}

// NewSettingsFacts compares the members' reports.
func NewSettingsFacts(record clusterconf.Record, members []joiner.Member, reports map[joiner.ID]clusterconf.Report) SettingsFacts {
	return SettingsFacts{
		IsKnown:       true,
		Record:        record,
		Reports:       reports,
		Disagreements: clusterconf.Disagreements(record, members, reports),
		AllReport:     len(reports) == len(members),
	}
}

// setting returns the value on a member's host, or the zero value if that host has not reported.
func (f Facts) setting(m joiner.Member, name clusterconf.Name) clusterconf.HostValue {
	if r, hasReported := f.Settings.Reports[m.ID]; hasReported {
		return r.Of(name)
	}
	return clusterconf.HostValue{}
}

// OfSecrets returns the risk that other hosts have a different secret than this one.
func OfSecrets(s joiner.Status, settings SettingsFacts) []Risk {
	return secretsDiffer(Facts{Status: s, Settings: settings})
}

func secretsDiffer(f Facts) []Risk {
	members := f.membersWhere(func(m joiner.Member) bool { return m.ID != f.Status.Self && f.Settings.OtherSecrets[m.ID] != nil })
	var each []string
	for _, m := range members {
		each = append(each, fmt.Sprintf("%s has %s", m, strings.Join(f.Settings.OtherSecrets[m.ID], " and ")))
	}
	return aboutMembers(members, SecretsDiffer, Soon, "the hosts have different secrets, so rolling operations fail: "+strings.Join(each, ", "),
		advice.Of("Copy %s from a host with the right secret to the others. etcd needs no restart.",
			confwrite.SecretPath))
}

// canConfigure reports whether config set would work. It cannot write while an alarm is raised.
func (f Facts) canConfigure() bool { return f.Settings.AllReport && len(f.Status.Alarms()) == 0 }

// canConfigureOn reports whether config set would change a setting on all of these members.
func (f Facts) canConfigureOn(members []incident.Member, name clusterconf.Name) bool {
	return f.canConfigure() && f.followCluster(members, name)
}

// followCluster reports whether all of these members are known to take a setting from the cluster.
func (f Facts) followCluster(members []incident.Member, name clusterconf.Name) bool {
	overrides := func(m incident.Member) bool { return f.Settings.Reports[m.ID].Of(name).Source == clusterconf.FromHost }
	return f.Settings.AllReport && !slices.ContainsFunc(members, overrides)
}

// setAdvice returns how to set variables whose values the operator has to choose.
func (f Facts) setAdvice(where, variables string) string {
	if f.canConfigure() {
		where = "With elastic-etcd config set"
		for _, s := range clusterconf.Settings {
			variables = strings.ReplaceAll(variables, string(s.Name), s.Name.Flag())
		}
	}
	return where + ", set " + variables + "."
}

// remedyFor returns the steps that end a disagreement in a setting, or otherwise the fallback.
func (f Facts) remedyFor(name clusterconf.Name, fallback advice.Advice) Remedy {
	for _, d := range f.Settings.Disagreements {
		if slices.Contains(d.Names, name) {
			return RemedyOf(f.Status, d)
		}
	}
	return Remedy{fallback}
}

// RemedyOf returns the steps that end a disagreement. The lines are removed last, so that no host starts with a default in between.
func RemedyOf(s joiner.Status, d clusterconf.Disagreement) (steps Remedy) {
	needsWrites := len(d.Set) > 0 && d.Set[clusterconf.Quota] == ""
	if needsWrites && slices.Contains(s.Alarms(), joiner.AlarmNoSpace) {
		steps = append(steps, advice.Of("Clear the alarm NOSPACE, which blocks config set: "+
			"`elastic-etcd maintain --nospace`"))
	}

	if len(d.Set) > 0 {
		steps = append(steps, advice.Of("Run: `%s`", advice.Shell(d.Set.SetCommand())))
	}

	if d.Set[clusterconf.Bucket] != "" {
		steps = append(steps, advice.Of("If the hosts need keys for that bucket, "+
			"pass their file to that command as --bucket-credentials."))
	}

	for _, l := range d.Remove {
		steps = append(steps, advice.Of("On the host of %q, remove its own %s from %s", l.Host, l.Name, l.Place))
	}

	switch {
	case len(steps) == 0:
		return Remedy{advice.Of("Use the same value on all hosts. To see where each is set, run: " +
			"`elastic-etcd config show`")}
	case len(d.Remove) > 0 && d.Names[0].IsEtcds():
		return append(steps, advice.Of("Then run there: %s", advice.Line(render.RestartCommand(s))).On(advice.ThoseHosts))
	}

	return steps
}

// settingsDiffer leaves a disagreement to the rule that has a code of its own for it, if that rule reports it.
//
// A difference is only advice without evidence of harm. Limits on requests and logins matter only to a client that reaches
// them, and a host may have a bucket, a key or a name of its own. neverCompacts, lostUpload and lostEncryption report the
// differences in compaction and backups that do harm.
func settingsDiffer(f Facts) (all []Risk) {
	for _, d := range f.Settings.Disagreements {
		code := SettingsDiffer
		urgency := Advice
		switch d.Names[0] {
		case clusterconf.HeartbeatInterval, clusterconf.ElectionTimeout:
			code = TimeoutsDiffer
			urgency = soonIf(f.reportedTimeoutsClash())
		case clusterconf.Quota:
			urgency = soonIf(f.isNearReportedQuota())
		}
		isLostBucket := d.Names[0] == clusterconf.Bucket && len(lostUpload(f)) > 0
		isLostRecipient := d.Names[0] == clusterconf.Recipient && len(lostEncryption(f)) > 0
		if isLostBucket || isLostRecipient {
			continue
		}
		members := f.membersWhere(func(m joiner.Member) bool { return slices.Contains(d.Members, m.ID) })
		all = append(all, Risk{
			Code: code, Urgency: urgency, Members: members, Text: "the hosts differ in their settings: " + d.Text, Remedy: RemedyOf(f.Status, d),
		})
	}

	return all
}

func (f Facts) reportedTimeoutsClash() bool {
	var heartbeats, elections []uint32
	for _, r := range f.Settings.Reports {
		heartbeats = append(heartbeats, uint32(r.Of(clusterconf.HeartbeatInterval).Number()))
		elections = append(elections, uint32(r.Of(clusterconf.ElectionTimeout).Number()))
	}
	return timeoutsClash(heartbeats, elections)
}

// isNearReportedQuota differs from nearQuota in that it uses the quota of each member's next start.
func (f Facts) isNearReportedQuota() bool {
	return slices.ContainsFunc(f.Status.Cluster.Members, func(m joiner.Member) bool {
		quota := f.setting(m, clusterconf.Quota).Number()
		return quota > 0 && m.Details.DBSize >= quota/100*nearQuotaPercent
	})
}

func requestLimitTooHigh(f Facts) []Risk {
	const largest = 535e6 // bytes; it leaves room for the rest of a raft message
	members := f.membersWhere(func(m joiner.Member) bool { return f.setting(m, clusterconf.MaxRequest).Number() > largest })

	return aboutMembers(members, RequestLimitHigh, Advice,
		"etcd on "+joinNames(members)+" accepts requests that it cannot replicate, because a member rejects a message above 512 MiB from its peers",
		advice.Of("Keep %s at 535 MB or less.", clusterconf.MaxRequest.Flag()))
}

func ignoredSettings(f Facts) []Risk {
	found := OfIgnoredSettings(f.Etcd)
	for i := range found {
		found[i].Members = f.membersWhere(func(m joiner.Member) bool { return m.ID == f.Status.Self })
	}
	return found
}

// OfIgnoredSettings returns the risk that settings of this host's etcd have no effect.
func OfIgnoredSettings(etcd etcdconf.Config) []Risk {
	ignored := etcd.Ignored()
	if len(ignored) == 0 {
		return nil
	}

	text := fmt.Sprintf("this host's etcd ignores %s, because it reads no flag or variable beside its --config-file", format.List(ignored))
	return aboutCluster(SettingsIgnored, Soon, text, advice.Of("Move what you need to %s, delete the rest, and restart etcd.", etcd.File))
}
