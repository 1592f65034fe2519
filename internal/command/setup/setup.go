// Package setup makes a host with an installed etcd a host of a cluster that has a secret. It first
// finds all changes and checks their result, then makes them, and then watches etcd start.
package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/sys/firewall"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// command names the author of the configuration.
const command = "setup"

// Request is a command line of setup.
type Request struct {
	Flags  confwrite.Flags // the global flags that were given
	Secret secret.CAs      // nil for the installed one
	New    bool
	DryRun bool
	// NoStart leaves etcd stopped, so that restore can follow.
	NoStart bool
	// UnitOnly makes only what a host needs to run the packages of etcd, for a configuration from elsewhere.
	UnitOnly bool
	// DailySnapshot is yes or no. Empty means yes on a new host, and no change on any other.
	DailySnapshot string
	// OpenFirewall opens etcd's ports in firewalld or ufw.
	OpenFirewall bool
}

// Checker reads a configuration as a start of etcd does. The command line implements it, because it
// knows the flags.
type Checker interface {
	// Settings returns what a draft means for the etcd of its unit.
	Settings(ctx context.Context, draft *conffile.Config) (settings.Settings, error)
	// Draft checks a configuration that is not written yet, and Host the one of this host.
	Draft(ctx context.Context, draft *conffile.Config, t *etcdunit.Target) (warnings []string, err error)
	Host(ctx context.Context) (warnings []string, err error)
}

// run is one run of setup. Its steps add to the report what they do, or in a dry run would do.
type run struct {
	Request
	check    Checker
	systemd  systemd
	firewall hostFirewall
	ports    portsFunc
	root     string // the directory that contains /etc and /var; empty for /
	unit     string
	file     confwrite.File
	founders string // the list that --new is about
	report   Report
	// otherSecret is the given secret if it is to replace the installed one. The checks use the latter.
	otherSecret secret.CAs
	// besideInstalled reports that the given file also has the installed secret.
	besideInstalled bool
	// plannedUnit stands for the unit in a dry run, if the host has none yet.
	plannedUnit *generator.Unit
	// minor is the value of --etcd-version, if that names a package of etcd and so stays out of the file.
	minor string
	// settings are those of the configuration, as if it were installed.
	settings settings.Settings
	// snapshotDir is where the timer would save snapshots.
	snapshotDir string
}

// Run sets this host up, and requests the start of etcd. If it refuses, the host is as it was.
func Run(ctx context.Context, req Request, check Checker) (Report, error) {
	if !generator.Booted() {
		return Report{}, exit.Refused(errors.New("setup configures a unit of systemd, and systemd does not run this host: start etcd with what elastic-etcd -o flags prints for the same flags"))
	}
	m, err := generator.Connect(ctx)
	if err != nil {
		return Report{}, exit.Unexpected(err)
	}
	defer m.Close()
	r := &run{Request: req, check: check, systemd: manager{m}, firewall: localFirewall{firewall.Exec}, ports: askPorts}
	return r.setUp(ctx)
}

func (r *run) setUp(ctx context.Context) (Report, error) {
	if r.UnitOnly {
		r.unit = cmp.Or(r.Flags["unit"], generator.DefaultUnit)
		r.report.Unit, r.report.DryRun = r.unit, r.DryRun
		err := r.withAnyUnit(ctx)
		return r.report, err
	}
	if err := r.compose(); err != nil {
		return Report{}, err
	}
	r.report.Unit, r.report.File, r.report.DryRun = r.unit, confwrite.Path, r.DryRun
	err := r.unmasked(ctx)
	return r.report, err
}

func (r *run) steps(ctx context.Context) error {
	if r.UnitOnly {
		return r.offerPackages(data{})
	}
	host, err := r.systemd.Host(ctx, r.unit)
	if err != nil {
		return err
	}
	defer host.Target.Close()
	data, err := r.rehearse(ctx, host.Target)
	if err != nil {
		return err
	}
	if err := r.correct(ctx, data); err != nil {
		return err
	}
	if err := r.configure(ctx, host, data); err != nil {
		return err
	}
	if err := r.markNew(data); err != nil {
		return err
	}
	if err := r.offerPackages(data); err != nil {
		return err
	}
	return r.start(ctx, data)
}

// rehearse completes the file, and checks it and the data as if it and the secret were installed.
func (r *run) rehearse(ctx context.Context, t *etcdunit.Target) (d data, err error) {
	given, err := r.secretToBe()
	if err != nil {
		return d, err
	}
	draft, err := r.draft(given)
	if err != nil {
		return d, err
	}
	s, err := r.check.Settings(ctx, draft)
	if err != nil {
		return d, err
	}
	r.complete(s, t, draft)
	d, err = r.findData(ctx, s, t)
	if err := cmp.Or(r.checkNoRotation(d), err); err != nil {
		return d, err
	}
	if r.file.Earlier == "" && !d.member {
		r.chooseDefaults(ctx, s, t, draft)
	}
	r.settings, r.snapshotDir = s, snapshotDirOf(draft)
	r.reportHost(ctx, s, draft, d)
	r.warnOfHealthCheck(s)
	r.warn(uploadWarnings(s.Policy.Group, draft.Variables())...)
	listedInDNS := s.Sources.HostsMayGrow || draft.Variables().Get(environ.OfFlag("discovery-srv")) != ""
	if listedInDNS && r.New && !d.member {
		r.warn(joiner.DNSBootstrapWarning(s.Policy))
	}
	if draft, err = r.draft(given); err != nil {
		return d, err
	}
	warnings, err := r.check.Draft(ctx, draft, t)
	r.warn(warnings...)
	return d, err
}

// reportHost says who this host is, and what its start will wait for.
func (r *run) reportHost(ctx context.Context, s settings.Settings, draft *conffile.Config, d data) {
	listed, isKnown := listedURLs(ctx, s), s.Awaited == ""
	if isKnown {
		r.report.LacksNew = !r.New && isListed(listed, s.Policy.PeerURLs)
		r.report.Member, r.report.PeerURLs = format.OrNull(s.Policy.Name), s.Policy.PeerURLs
	} else {
		r.warnf("%s. A start of etcd waits for that; if the setting is wrong, correct it and run setup again", s.Awaited)
	}
	if u := s.Unmounted; u != nil {
		r.warnf("%s. A start of etcd waits for that, and setup has not seen the data on that disk", u.Text())
	}
	r.warn(listWarnings(draft.Variables().Get(environ.OfFlag("hosts")), listed, s.Policy, isKnown && r.New && !d.member)...)
}

// configure installs the secret and the file, and archives the cluster of a package. The file comes
// before the archive: after a crash in between, it keeps etcd from starting that cluster again.
func (r *run) configure(ctx context.Context, host confwrite.Host, data data) error {
	change, err := host.Prepare(r.file)
	if err != nil {
		return err
	}
	r.report.Text = change.Text
	takeBack, err := r.installSecret()
	if err != nil {
		return err
	}
	upToDate := change.Text == r.file.Earlier && host.Target.Unit.Wired
	if !upToDate {
		r.record(Write, confwrite.Path)
	}
	if upToDate || r.DryRun {
		return r.archive(ctx, data)
	}
	err = change.Install(ctx, func(ctx context.Context) error {
		warnings, err := r.check.Host(ctx)
		r.warn(warnings...)
		if err != nil {
			return err
		}
		return r.archive(ctx, data)
	})
	if err != nil {
		takeBack()
		r.report.Changes = slices.DeleteFunc(r.report.Changes, func(c Change) bool { return c.Action == Write }) // Install has taken it back
	}
	return err
}

// record adds a change to the report. The caller makes it, unless this is a dry run.
func (r *run) record(action Action, what string) {
	r.report.Changes = append(r.report.Changes, Change{action, what})
}

func (r *run) warn(warnings ...string) {
	for _, w := range warnings {
		if !slices.Contains(r.report.Warnings, w) {
			r.report.Warnings = append(r.report.Warnings, w)
		}
	}
}

func (r *run) warnf(format string, args ...any) { r.warn(fmt.Sprintf(format, args...)) }
