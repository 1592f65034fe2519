package checkconfig

import (
	"cmp"
	"context"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/internal/ops/endpoints"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/trial"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// settingsFindings returns the problems that remain after the settings have been parsed successfully.
func settingsFindings(s settings.Settings) []conffile.Finding {
	var all []conffile.Finding
	for _, text := range s.Warnings {
		all = append(all, conffile.Finding{Text: text})
	}

	for _, text := range s.Ignored {
		all = append(all, conffile.Finding{Text: text, Warning: true})
	}

	if text := s.IgnoredSecret.Warning; text != "" {
		all = append(all, conffile.Finding{Text: text, Warning: true})
	}

	if s.Sources.Bootstrap.Flag == "" && len(s.Sources.Hints) == 0 && len(s.Endpoints) == 0 {
		all = append(all, conffile.Finding{Text: "no setting says where the cluster is: " +
			"set ELASTIC_ETCD_HOSTS, or set ELASTIC_ETCD_DISCOVERY to a URL from elastic-etcd discovery new"})
	}

	if m := s.LastStart.Moved; m != nil {
		all = append(all, conffile.Finding{Text: m.Text(s.Policy) + ": correct the setting, or move the data before the next start", Warning: true})
	}

	if l := s.LastStart.LongerLog; l != nil {
		all = append(all, conffile.Finding{Text: l.Text(s.Policy) + "; " + l.Hint()})
	}

	if s.Policy.Defaulted {
		all = append(all, conffile.Finding{
			Text: "this host has no peer URL at which other hosts can reach it: " +
				"set ETCD_INITIAL_ADVERTISE_PEER_URLS=http://ADDRESS:2380",
			Warning: true,
		})
	}

	return all
}

// etcdFindings returns the problems that would prevent etcd from starting or compacting, or would make the other
// members reject its certificate.
func etcdFindings(ctx context.Context, conf *conffile.Config, s settings.Settings) (all []conffile.Finding) {
	etcd := etcdbin.Program{Source: s.Etcd}
	release, _ := etcd.Release(ctx) // if the release is unknown, only the checks for all versions apply
	if lack := etcd.Lack(release.Version); lack != nil {
		all = append(all, conffile.Finding{Text: lack.Text + ": " + lack.Hint})
	}

	program := startcheck.ProgramOf(ctx, &etcd)
	program.IsReplaced = conf.ReplacesEtcd
	for _, p := range s.Next.Check(ctx, program) {
		aboutDataDir := p.Flag == "data-dir" || p.Flag == "wal-dir"
		onMissingDisk := s.Unmounted != nil && aboutDataDir
		if conf.Provisional && onMissingDisk { // the check has seen only the empty mount point
			continue
		}
		if conf.TakesData && aboutDataDir { // setup checks again once it has changed the owner
			continue
		}
		mayResolveItself := conf.Provisional && p.Transient
		all = append(all, conffile.Finding{Place: conf.LineAt(p.Place, p.Flag), Text: p.Text, Warning: p.Uncertain || mayResolveItself})
	}

	faults, _ := s.Next.Certificate(s.OwnCerts, s.Policy.PeerURLs, release.Version, time.Now())
	for _, fault := range faults {
		onlyClock := fault.Dated && s.Certs != nil // the certificate is reissued at the next start once the clock is right
		all = append(all, conffile.Finding{Place: fault.What, Text: fault.Wrong, Warning: fault.Doubtful || onlyClock})
	}

	return append(all, confload.CheckCompaction(conf, s, release.Version)...)
}

// trialFindings returns what etcd itself makes of the settings.
func trialFindings(ctx context.Context, t *etcdunit.Target, s settings.Settings) []conffile.Finding {
	program := startcheck.ProgramOf(ctx, &etcdbin.Program{Source: s.Etcd})
	if p := s.Next.MissingProgram(program); p != nil {
		if units := unitsThatMayInstall(ctx, t); len(units) > 0 {
			p.Text += ", unless it comes from " + strings.Join(units, " or ")
			p.Uncertain = true
		}
		return []conffile.Finding{{Place: t.Name, Text: p.Text, Warning: p.Uncertain}}
	}

	p := trial.Run(ctx, trial.Start{Settings: s, Program: program, Unit: t.Unit})
	if p == nil || p.Advisory { // a warning that no setting can remove would only hide others
		return nil
	}
	return []conffile.Finding{{Place: p.Place, Text: p.Text, Warning: p.Uncertain}}
}

// passwordFindings warns about characters in a password that are invisible in an editor. This is only
// a warning, because only a login can show whether the characters are intended. An unreadable file is
// reported along with the other settings.
func passwordFindings(conf *conffile.Config) []conffile.Finding {
	var all []conffile.Finding
	for _, flag := range []string{"password-file", "discovery-password-file"} {
		file := conf.Variables().Get(environ.OfFlag(flag))
		password, _ := boundedfile.Line(file)
		if unseen := boundedfile.Unseen(password); unseen != "" {
			text := "the password " + unseen + ", which is treated as part of the password: remove it unless that is intended"
			all = append(all, conffile.Finding{Place: file, Warning: true, Text: text})
		}
	}
	return all
}

// sandboxFindings reports the configured paths that the sandbox of one of elastic-etcd's units makes
// inaccessible.
func sandboxFindings(ctx context.Context, conf *conffile.Config, m etcdunit.Manager, s settings.Settings) []conffile.Finding {
	p := conffile.Paths{
		Reads:    []string{s.Policy.DataDir, s.Policy.WALDir, s.Client.CA, s.Client.Cert, s.Client.Key, s.Peer.CA, s.Peer.Cert, s.Peer.Key},
		Defaults: map[string]string{"snapshot-dir": backup.DefaultDir, "history-dir": s.HistoryDir, "data-dir": s.Policy.DataDir, "wal-dir": s.Policy.WALDir},
	}
	for _, flag := range []string{"secret-file", "signing-secret-file", "password-file", "discovery-password-file",
		"discovery-cacert", "discovery-cert", "discovery-key", "discovery-command"} {
		p.Reads = append(p.Reads, conf.Variables().Get(environ.OfFlag(flag)))
	}

	p.Reads = append(p.Reads, conf.Variables().Get("AWS_SHARED_CREDENTIALS_FILE"), conf.Variables().Get("AWS_CONFIG_FILE"), conf.Variables().Get("AWS_CA_BUNDLE"))
	if s.SignsAsMember() {
		p.Defaults["tls-dir"] = s.MemberDir()
	}

	return conf.CheckSandboxes(ctx, m, p)
}

// maintenanceFindings reports the settings that maintain and snapshot save would reject. A start of etcd
// does not read them, so without this check they would be noticed only when a timer's service fails.
func maintenanceFindings(conf *conffile.Config, checkMaintain func(environ.Vars) []error) []conffile.Finding {
	env := conf.Variables()
	value := func(flag string) string { return env.Get(environ.OfFlag(flag)) }
	var all []conffile.Finding
	add := func(err error) {
		if err != nil {
			all = append(all, conffile.Finding{Text: conf.Locate(err).Error()})
		}
	}

	for _, err := range checkMaintain(env) {
		add(err)
	}

	if value("endpoints-file") != "" {
		kind := cmp.Or(strings.ToLower(value("endpoints-format")), "text")
		f := endpoints.Format{Kind: kind, Variable: cmp.Or(value("endpoints-variable"), endpoints.DefaultVariable)}
		add(f.Check("--endpoints-format", "--endpoints-variable"))
	}

	if keep := strings.TrimSpace(value("snapshot-keep")); keep != "" {
		if n, err := strconv.ParseInt(keep, 0, 0); err != nil || n < 1 {
			add(exit.Usagef("--keep: %q is not a whole number of at least 1", keep).About("snapshot-keep"))
		}
	}

	to := backup.ReadConfig(env)
	if err := to.Recipients.Check(); err != nil {
		add(exit.Usagef("%w", err).About("snapshot-recipient"))
	}

	_, err := to.Location()
	add(err)
	add(to.CheckProgram())
	add(to.CheckFrequent())
	if warning := to.Warning(); warning != "" {
		all = append(all, conffile.Finding{Text: warning, Warning: true})
	}

	return all
}

// peerCheckTimeout bounds the only part of check-config that uses the network.
const peerCheckTimeout = 10 * time.Second

// peerFindings presents etcd's peer certificate to the running members, and reports the members that
// reject it. If etcd has no certificate, no member is contacted. It is not a problem if no cluster
// answers, because the cluster may not have been bootstrapped yet.
func peerFindings(ctx context.Context, s settings.Settings) (all []conffile.Finding) {
	if s.Dialer == nil {
		return nil
	}

	if hasCertificate := s.Dialer.Cert != "" || s.Dialer.AutoTLS; !hasCertificate {
		return nil
	}

	s.SkipsDeniedData = true
	h, err := host.New(s, logging.NewQuietReporter(), host.Options{})
	if err != nil {
		return nil // checkSettings has reported it
	}
	defer h.Close()

	ctx, cancel := context.WithTimeout(ctx, peerCheckTimeout)
	defer cancel()
	_, o, err := h.Observe(ctx)
	if err != nil {
		return nil
	}
	if o.Preflight.Peers == nil {
		o.Preflight.Peers = h.Scanner().ProbePeerPorts(ctx, o)
	}

	failed := filter.Keep(o.Preflight.Peers, func(a joiner.PeerAnswer) bool { return a.Error != "" })
	tolerated := o.ToleratesRejections(h.Settings().Policy)
	for _, a := range failed {
		all = append(all, conffile.Finding{Place: a.Certificate, Text: a.String(), Warning: !a.Rejects || a.Dated || tolerated})
	}

	return all
}

// skippedStartFindings reports a start of etcd that systemd has skipped. Only check-config calls it, because the cause
// may have been corrected since, and setup must then be able to start etcd.
func skippedStartFindings(ctx context.Context, conf *conffile.Config) []conffile.Finding {
	t, err := etcdunit.Configured(ctx, conf)
	if err != nil { // checkSettings has reported it
		return nil
	}
	defer t.Close()
	if err := restart.CheckNotSkipped(ctx, t); err != nil {
		return []conffile.Finding{{Text: err.Error()}}
	}
	return nil
}

// generatorFindings warns if the operator has replaced a hook by configuration files, and the unit is wired only by the
// generator that the hook had installed. The unit would lose elastic-etcd at the next boot.
func generatorFindings(conf *conffile.Config, t *etcdunit.Target) []conffile.Finding {
	if !t.Unit.Generated() || !confwrite.LosesGenerator(conf.Root) {
		return nil
	}
	return []conffile.Finding{conffile.Finding{Warning: true}.Saying(advice.Of(
		"after the next boot, %s would start without elastic-etcd, because its hook is gone: run `mkdir -p %s && ln -s %s %s`",
		t.Name, filepath.Dir(etcdunit.GeneratorLink), confwrite.ThisProgram(), etcdunit.GeneratorLink))}
}
