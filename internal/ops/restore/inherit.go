package restore

// A new host takes over the settings of the members in the snapshot, and passes them on to the hosts that join it.

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// heir returns the input for the rules of inheritance: this host's own settings, and the members of the snapshot with
// those of their reports that can be verified.
func (op Opened) heir(s settings.Settings) clusterconf.Heir {
	h := s.Heir(op.record.Values)
	h.Members = op.Snapshot.Listed
	h.Reports = clusterconf.VerifyReports(op.verifyingKeys(s), clusterOf(op.Snapshot), op.stored.reports)
	h.DBSize = op.Snapshot.Size
	return h
}

// inheritance returns what this host will have inherited after the restore.
func (op Opened) inheritance(s settings.Settings) clusterconf.Inheritance {
	if !s.Cluster.Inherited.Due {
		return op.withCompaction(s).Below(op.record.Values)
	}

	inherited, _ := op.heir(s).Inherit()
	inherited.Due = len(op.missingSecrets(s)) > 0 // so that a second restore, with one of them, still inherits
	return inherited
}

// withCompaction adds the members' compaction to the inheritance of a host that inherits nothing else, such as a
// reinstalled one with a hook.
func (op Opened) withCompaction(s settings.Settings) clusterconf.Inheritance {
	if confload.DefaultCompaction(op.HostRoot, s) == nil {
		return s.Cluster.Inherited
	}

	ofMembers, _ := op.heir(s).Inherit()
	return s.Cluster.Inherited.WithCompactionOf(ofMembers)
}

// missingSecrets returns the IDs of the secrets that the members' reports claim to be signed with, if this host can verify none.
func (op Opened) missingSecrets(s settings.Settings) (ids []string) {
	keys := op.verifyingKeys(s)
	verified := op.heir(s).Reports
	for _, m := range op.Snapshot.Listed {
		if _, isVerified := verified[m.ID]; isVerified {
			return nil
		}
		ids = append(ids, clusterconf.OtherSecrets(keys, op.stored.reports[clusterconf.ReportKey(m.ID)])...)
	}

	slices.Sort(ids)
	return slices.Compact(ids)
}

// unverifiedWarning says what this host would inherit if it had one of the missing secrets.
func (op Opened) unverifiedWarning(s settings.Settings, missing []string) advice.Warning {
	heir := op.heir(s)
	for _, m := range heir.Members {
		claimed, _ := records.Verify[clusterconf.Report](nil, records.HostSettings, op.stored.reports[clusterconf.ReportKey(m.ID)])
		if claimed.Member == m.ID {
			heir.Reports[m.ID] = claimed
		}
	}

	text := "this host inherits no settings from the members in the snapshot, because their reports are signed with another secret, " +
		strings.Join(missing, " or ") + ", probably from before a rotation"
	if lost, _ := heir.Inherit(); !lost.IsEmpty() {
		text += "; according to those unverified reports, it would inherit: " + strings.Join(lost.Describe(), ", ")
	}

	return advice.Warning{
		Text: format.Printable(text),
		Hint: advice.Of("before other hosts join, stop etcd, "+
			"and repeat this restore with --yes --former-secret-file=FILE, where FILE has that secret; "+
			"if it is lost, set the values with elastic-etcd config set, and %s in each host's configuration",
			string(clusterconf.ClientURLs)),
	}
}

// announceInheritance logs what a new host inherits, and what it does not.
func (op Opened) announceInheritance(s settings.Settings, log *logrus.Logger) {
	if !s.Cluster.Inherited.Due {
		return
	}

	if missing := op.missingSecrets(s); len(missing) > 0 {
		logrole.Warn(log, op.unverifiedWarning(s, missing))
		return
	}

	inherited, omitted := op.heir(s).Inherit()
	if !inherited.IsEmpty() {
		log.Info("this host inherits from the members in the snapshot: " + strings.Join(inherited.Describe(), ", "))
	}

	kept := op.missingBackupFlags(s) // keepBackups takes these from the command line
	for _, o := range omitted {
		isOriginalsBucket := o.Name == clusterconf.Bucket && len(s.Policy.Unrelated) > 0
		if kept[o.Name.Flag()] == "" && !isOriginalsBucket {
			logrole.Warn(log, o.Warning(confwrite.Path, s.EtcdConf.File, "elastic-etcd restart --yes")) // it is the only voter
		}
	}
}

// checkClients stops the restore on a new host at which the snapshot's clients could not connect, unless the operator
// consents. It never changes how the host uses TLS, because the snapshot may be older than a migration.
func (op Opened) checkClients(s settings.Settings, log *logrus.Logger) error {
	heir := op.heir(s)
	former, isReported := heir.LockedOut()
	losesHTTP := heir.Own.Serving.Issuer == clusterconf.BySecret && !heir.Own.Serving.HTTP && advertiseOnlyHTTP(op.Snapshot.Listed)
	switch {
	case isReported:
	case losesHTTP:
		former.HTTP = true
	default:
		return nil
	}

	w := lockoutWarning(former, s.SecretMode)
	wasMigrating := former.HTTP && former.Issuer != "" // its clients may all use https already
	isCertain := isReported && !wasMigrating && len(s.Policy.Unrelated) == 0
	if isCertain && s.Cluster.Inherited.Due && !s.Policy.Consents {
		return exit.Refused(errors.New("nothing was restored, because "+w.Text)).
			WithHintf("if that is intended, pass --yes; %s", w.Hint)
	}

	logrole.Warn(log, w)
	return nil
}

func advertiseOnlyHTTP(members []joiner.Member) bool {
	var urls []string
	for _, m := range members {
		urls = slices.Concat(urls, m.ClientURLs, m.PeerURLs)
	}
	return len(urls) > 0 && !slices.ContainsFunc(urls, func(url string) bool { return !strings.HasPrefix(url, "http://") })
}

func lockoutWarning(former clusterconf.Serving, mode settings.SecretMode) advice.Warning {
	onlySign := advice.Of("run: `elastic-etcd setup --signing-secret-file %s --no-start`", confwrite.SecretPath)
	served := "http"
	remedy := advice.Of("add an http URL to %s", string(clusterconf.ClientURLs))
	switch {
	case former.Issuer == "" && mode == settings.SecretIssues:
		remedy = onlySign
	case former.HTTP:
	case former.Issuer == clusterconf.ByOwnCA:
		served = "https with its own CA"
		remedy = advice.Of("configure etcd's certificates as on the former hosts, and %s", onlySign)
	default:
		served = "https with certificates from the secret"
		remedy = advice.Of("run: `echo ELASTIC_ETCD_SECRET_FILE=%s >>%s && systemctl daemon-reload`",
			confwrite.SecretPath, confwrite.Path)
	}

	return advice.Warning{
		Text: "the snapshot's cluster served " + served + ", and this host does not, so its clients could not connect",
		Hint: advice.Of("to keep them working, restore again after you %s", remedy),
	}
}

// reportEdits returns the edit that publishes this host's first report, because the other hosts inherit from it, and
// may join before maintain has run here.
func (op Opened) reportEdits(s settings.Settings, plan joiner.Plan) []revbump.Edit {
	if s.Cluster.File == "" || !s.CanSign() {
		return nil
	}

	inherited := op.inheritance(s)
	report := clusterconf.Report{
		Cluster:   plan.Cluster,
		Member:    joiner.InitialMemberID(s.Policy.PeerURLs, plan.Config.InitialClusterToken),
		Settings:  map[clusterconf.Name]clusterconf.HostValue{},
		Serving:   s.Report().Serving,
		Inherited: inherited.Names(),
	}
	maps.Copy(report.Settings, s.HostValues)
	for name, value := range inherited.Values {
		if report.Of(name).Source != clusterconf.FromHost {
			report.Settings[name] = clusterconf.HostValue{Value: value, Source: clusterconf.FromMembers}
		}
	}

	l := &report.Serving.Listeners
	l.Loopback = l.Loopback || inherited.Listeners.Loopback
	l.Gateway = cmp.Or(l.Gateway, inherited.Listeners.Gateway)
	l.Metrics = cmp.Or(l.Metrics, op.heir(s).Metrics()) // the operator may yet open it, and a joining host checks that

	return []revbump.Edit{{Key: clusterconf.ReportKey(report.Member), Value: string(report.Sign(s.SigningKeys()))}}
}
