package setup

import (
	"cmp"
	"context"
	"slices"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdproc"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/firewall"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// command is the name that the header of the configuration file gives as its author.
const command = "setup"

// Request holds the command line of setup.
type Request struct {
	Flags   confwrite.Flags // the global flags that were given
	Secret  secret.CAs      // nil to keep the installed secret
	New     bool
	DryRun  bool
	NoBlock bool
	// Standby makes a spare host. It does not wait for etcd either, but unlike NoBlock, it is no sign of an image.
	Standby bool
	// Inherit is "yes", "no", or empty for the default: see run.inherits.
	Inherit string
	// NoStart leaves etcd stopped, so that restore can follow.
	NoStart bool
	// UnitOnly creates only what a host needs to run our etcd packages, such as the unit and the user. It is for hosts
	// whose configuration is written by something else.
	UnitOnly bool
	// DailySnapshot is "yes" or "no". If it is empty, a new host gets daily snapshots, and any other host keeps its
	// setting.
	DailySnapshot string
	// OpenFirewall opens etcd's ports in firewalld or ufw.
	OpenFirewall bool
	// Before is the configuration that the host has had until now.
	Before conffile.Host
}

// Checker loads and validates a configuration in the same way as a start of etcd. Package checkconfig implements it.
type Checker interface {
	// Settings returns the settings that etcd's unit would get from a draft configuration.
	Settings(ctx context.Context, draft *conffile.Config) (settings.Settings, error)
	// HostSettings does the same for the installed configuration.
	HostSettings(ctx context.Context) (settings.Settings, error)
	// CheckDraft validates a configuration that has not been written yet. CheckAfterSetup validates the installed
	// configuration.
	CheckDraft(ctx context.Context, draft *conffile.Config, t *etcdunit.Target) (warnings []string, err error)
	CheckAfterSetup(ctx context.Context, replacesEtcd bool) (warnings []string, err error)
}

// run holds the state of one invocation of setup. Each step adds to the report what it does, or what it would do in a
// dry run.
type run struct {
	Request
	check          Checker
	systemd        systemd
	firewall       hostFirewall
	probePorts     portsFunc
	observe        func(context.Context, settings.Settings) joiner.Observation
	askMembers     func(context.Context, settings.Settings) (clusterconf.Inheritance, []advice.Warning)
	root           string // the directory that contains /etc and /var; empty for /
	unit           string
	file           confwrite.File
	secrets        secrets
	initialMembers string // the list of initial members that --new applies to
	choices        statedir.SetupChoices
	report         Report
	// plannedUnit is the unit that setup would create. It is set only in a dry run on a host that has no unit yet.
	plannedUnit *generator.Unit
	// minorVersion is the value of --etcd-version if that selects one of our etcd packages by its minor version. Such a value
	// is not written to the configuration file.
	minorVersion string
	// settings are the settings that the new configuration produces.
	settings settings.Settings
	// cluster has what this host is to inherit.
	cluster conffile.Cluster
	// snapshotDir is where the timer would save snapshots.
	snapshotDir        string
	createsSnapshotDir bool
	metricsDir         string
}

// setUp sets up this host and asks systemd to start etcd. If it refuses, it leaves the host unchanged. It
// also returns the settings that the new configuration produces.
func setUp(ctx context.Context, req Request, check Checker) (report Report, s settings.Settings, err error) {
	if !generator.Booted() {
		return report, s, exit.Refused(advice.Errorf("setup configures a systemd unit, " +
			"but systemd does not run this host: instead, run `elastic-etcd -o flags` with the same flags, " +
			"and start etcd with the flags that it prints"))
	}

	m, err := generator.Connect(ctx)
	if err != nil {
		return report, s, exit.Unexpected(err)
	}
	defer m.Close()

	r := &run{Request: req, check: check, systemd: manager{m}, firewall: localFirewall{firewall.Exec}, probePorts: probePorts, observe: observe}
	r.askMembers = askMembers
	report, err = r.setUp(ctx)
	return report, r.settings, err
}

func (r *run) setUp(ctx context.Context) (Report, error) {
	if r.UnitOnly {
		r.unit = cmp.Or(r.Flags["unit"], generator.DefaultUnit)
		r.report.Unit, r.report.DryRun = r.unit, r.DryRun
		r.report.isUnitOnly = true
		err := r.withAnyUnit(ctx)
		return r.report, err
	}

	r.secrets = secrets{root: r.root, probePorts: r.probePorts, given: r.Secret}
	if err := r.composeFile(); err != nil {
		return Report{}, err
	}

	r.resumeJob()
	r.report.Unit = r.unit
	r.report.File = confwrite.Path
	r.report.DryRun = r.DryRun
	err := r.withUnitUnmasked(ctx)
	return r.report, err
}

func (r *run) runSteps(ctx context.Context) error {
	if r.UnitOnly {
		return r.offerPackages(data{})
	}

	host, err := r.systemd.Host(ctx, r.unit)
	if err != nil {
		return err
	}
	defer host.Target.Close()

	data, err := r.validate(ctx, host.Target)
	if err != nil {
		return err
	}

	if err := r.replaceEarlierSetup(ctx, data); err != nil {
		return err
	}

	if err := r.takeOwnership(data); err != nil {
		return err
	}

	if err := r.configure(ctx, host, data); err != nil {
		return err
	}

	if err := r.saveInheritance(); err != nil {
		return err
	}

	if err := r.updateBootstrapPermit(data); err != nil {
		return err
	}

	if err := r.offerPackages(data); err != nil {
		return err
	}

	if err := r.endKeptOff(ctx, host.Target, data); err != nil {
		return err
	}

	if err := r.start(ctx, host, data); err != nil {
		return err
	}

	return r.finishJob()
}

// validate adds the defaults to the configuration file. It then checks the file and etcd's data as if the file and the
// secret were already installed. It changes nothing on the host.
func (r *run) validate(ctx context.Context, t *etcdunit.Target) (d data, err error) {
	given, err := r.secrets.planned()
	if err != nil {
		return d, err
	}

	draft, s, err := r.resolveDraft(ctx, given)
	if err != nil {
		return d, err
	}

	if dir := r.chooseTLSDir(s, draft); dir != "" {
		r.report.recordChange(ChooseTLSDir, dir)
		r.addUnlessSet(draft, "tls-dir", dir)
		if draft, s, err = r.resolveDraft(ctx, given); err != nil {
			return d, err
		}
	}

	if err := r.checkKeepsMember(ctx, s); err != nil {
		return d, err
	}

	r.addSizeAndCompaction(ctx, s, t, draft)
	d, err = r.findData(ctx, s, t)
	if err := cmp.Or(r.secrets.checkNoRotation(d), err); err != nil {
		return d, err
	}

	r.warnOfOtherEtcds(etcdproc.Servers(r.root), d, t.Unit.Up)
	if d.isKept && d.isMember {
		r.report.recordChange(KeepData, d.dir)
	}

	if r.file.Earlier == "" {
		r.choices.GetsDefaults = !d.isMember || d.isKept || r.takesOverTimers()
	}

	if r.choices.GetsDefaults {
		r.chooseDefaults(ctx, s, t, draft)
	}

	r.settings = s
	r.snapshotDir = snapshotDirOf(draft)
	r.createsSnapshotDir = !r.DryRun && t.Unmounted(ctx, r.snapshotDir) == ""
	r.metricsDir = draft.Variables().Get(environ.OfFlag("metrics-dir"))
	if err := r.reportDraft(ctx, s, draft, d); err != nil {
		return d, err
	}

	if draft, err = r.draft(given); err != nil {
		return d, err
	}

	draft.TakesData = d.isKept
	if err := r.planInheritance(ctx, draft); err != nil {
		return d, err
	}

	return d, r.checkDraft(ctx, draft, t)
}

// resolveDraft returns the configuration as it is planned so far, and the settings of a start with it.
func (r *run) resolveDraft(ctx context.Context, given *secret.Source) (*conffile.Config, settings.Settings, error) {
	draft, err := r.draft(given)
	if err != nil {
		return nil, settings.Settings{}, err
	}
	s, err := r.check.Settings(ctx, draft)
	return draft, s, err
}

// reportDraft describes the planned host in the report, with its warnings.
func (r *run) reportDraft(ctx context.Context, s settings.Settings, draft *conffile.Config, d data) error {
	r.report.uploads = describeUploads(draft.Variables())
	r.report.backups = backup.ReadConfig(draft.Variables())
	r.report.isFrequent = r.savesFrequently(draft)
	r.reportHost(ctx, s, draft, d)
	r.warnOfHealthCheck(s)

	noUpload, err := checkUpload(draft.Variables())
	if err == nil {
		err = r.checkUploadsOfNewCluster(ctx, s, r.report.backups, d)
	}
	if err != nil {
		return err
	}

	r.report.warn(noUpload...)
	if !r.New || d.isMember {
		return nil
	}
	if s.LacksSizeForDNS() {
		return exit.Usagef("%s", settings.DNSNeedsSize)
	}

	r.warnOfPast(ctx, s, d)
	return nil
}

// warnOfPast says at once what keeps a host with --new from bootstrapping. It is no refusal, because the same script
// may also set up the hosts that join.
func (r *run) warnOfPast(ctx context.Context, s settings.Settings, d data) {
	o := joiner.Observation{Disk: d.disk, Past: host.ReadPast(ctx, s)}
	if d.disk.State == joiner.DiskFresh && o.HasPast() {
		r.report.warnf("despite --new, this host only joins a cluster, and bootstraps none, because %s; %s",
			o.PastText(), s.Policy.IfAllDataIsLost())
	}
}

// reportHost adds this host's name and peer URLs to the report, and warns of anything that the start of etcd will have
// to wait for.
func (r *run) reportHost(ctx context.Context, s settings.Settings, draft *conffile.Config, d data) {
	listed := listedURLs(ctx, s.Sources)
	isKnown := s.PlaceholderReason == ""
	if isKnown {
		r.report.LacksNew = !r.New && !s.Policy.WhenEmpty && isListed(listed, s.Policy.PeerURLs)
		r.report.Member = format.OrNull(s.Policy.Name)
		r.report.PeerURLs = s.Policy.PeerURLs
	} else {
		r.report.warnf("%s. etcd will not start until that is resolved. If the setting is wrong, correct it and run setup again", s.PlaceholderReason)
	}

	if u := s.Unmounted; u != nil {
		r.report.warnf("%s. etcd will not start until the disk is mounted, and setup could not check the data on it", u.Text())
	}

	r.report.warn(listWarnings(draft.Variables().Get(environ.OfFlag("hosts")), listed, s.Policy, isKnown && r.New && !d.isMember)...)
}

// configure installs the secret and the configuration file, and archives the empty cluster that the distribution's
// etcd package has started. The file is written first, so that a crash between the two steps cannot let etcd start
// that cluster again.
func (r *run) configure(ctx context.Context, host confwrite.Host, data data) error {
	change, err := host.Prepare(r.file)
	if err != nil {
		return err
	}

	r.report.Text = change.Text
	rollBack, err := r.secrets.install(r.DryRun, &r.report)
	if err != nil {
		return err
	}

	upToDate := change.IsEmpty() && host.Target.RunsApply()
	if !upToDate {
		r.report.recordChange(Write, confwrite.Path)
	}

	if upToDate || r.DryRun {
		return r.archivePackagedCluster(ctx, data)
	}

	err = change.InstallAs(ctx, r.job(), func(ctx context.Context) error {
		// The inherited settings are not saved yet, so only checkDraft knows whether a provisional warning is true.
		isProvisional := func(warning string) bool { return slices.Contains(provisionalWarnings(r.settings), warning) }
		warnings, err := r.check.CheckAfterSetup(ctx, r.replacesEtcd())
		r.report.warn(slices.DeleteFunc(warnings, isProvisional)...)
		if err != nil {
			return err
		}
		return r.archivePackagedCluster(ctx, data)
	})
	if err != nil {
		rollBack()
		r.report.Changes = slices.DeleteFunc(r.report.Changes, func(c Change) bool { return c.Action == Write }) // Install has rolled the file back
	}

	return err
}
