package adopt

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/firstrun"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// Command is one invocation of adopt.
type Command struct {
	Yes              bool   // write the configuration, instead of only proposing it
	All              bool   // also install the secret for signing, and enable the timers
	Unit             string // empty to detect it
	WrapperPassesEnv bool
	Options          settings.Options
	Env              environ.Vars
	Checker          Checker
	// ReadHost reads the configuration. It is called again after the secret has been read, because a pipe may take any
	// time to deliver that.
	ReadHost func() conffile.Host

	machine
	secret secret.CAs // with All
	given  Flags
}

// Checker validates a configuration as check-config does: one that has not been written yet, or the installed one.
type Checker interface {
	CheckDraft(ctx context.Context, draft *conffile.Config, t *etcdunit.Target) (warnings []string, err error)
	CheckHost(ctx context.Context) (warnings []string, err error)
	Settings(ctx context.Context, conf *conffile.Config) (settings.Settings, error)
}

// Run adopts this host, or checks it if it already has a configuration.
func (c Command) Run(ctx context.Context, given Flags) (Report, error) {
	c.machine = thisMachine()
	return c.run(ctx, given)
}

func (c Command) run(ctx context.Context, given Flags) (Report, error) {
	given, err := FlagsToStore(given)
	if err != nil {
		return Report{}, err
	}

	if c.uid != 0 {
		return Report{}, exit.Refused(errors.New("adopt needs to read etcd's data and private keys: run it as root"))
	}

	if c.All {
		if c.secret, err = exit.RunInterruptibly(ctx, c.readSecret); err != nil {
			return Report{}, err
		}
		for _, flag := range []string{"secret-file", signingFlag} { // they name the source of the copy
			delete(given, flag)
		}
		c.Options.Fleet.SecretFile = ""
		c.Options.Fleet.SigningSecretFile = ""
	}

	c.given = given
	host := c.ReadHost()
	if conf := host.Config; conf != nil {
		if !c.addsToHook(conf) { // even a configuration with mistakes is never overwritten
			return c.checkAdopted(ctx, conf)
		}
		c.Unit = conf.Unit
	}

	return c.adoptNew(ctx, host, given)
}

// adoptNew adopts a host that has no configuration yet.
func (c Command) adoptNew(ctx context.Context, host conffile.Host, given Flags) (_ Report, err error) {
	t, err := c.runningUnit(ctx, c.Unit)
	if err != nil {
		return Report{}, err
	}
	defer t.Close()

	if isHooked(host, t) {
		return c.adoptHooked(ctx, t, given)
	}

	running := t.LastOrNext()
	running.Etcd.WrapperPassesEnv = c.WrapperPassesEnv
	a := &adoption{unit: running, env: c.Env, options: c.Options, open: c.open}
	proposal, err := a.propose(ctx, given)
	if err != nil {
		return Report{}, err
	}

	return c.install(ctx, t, proposal.File, proposal.Report(t.Name))
}

// install checks a configuration, and with Yes writes it. It completes the report.
func (c Command) install(ctx context.Context, t *etcdunit.Target, file confwrite.File, report Report) (Report, error) {
	draft, err := c.draft(ctx, &file, t, &report)
	if err != nil {
		return report, err
	}

	host := c.installer(t)
	change, err := host.Prepare(file)
	if err != nil {
		return report, err
	}

	report = report.withChange(change)

	if c.All {
		warnings, err := c.checkSecret(ctx, draft)
		if err != nil {
			_, mistakes := c.Checker.CheckDraft(ctx, draft, t)
			return Report{}, alsoFailing(err, mistakes)
		}
		report.Warnings = append(report.Warnings, advice.Texts(warnings...)...)
	}

	warnings, err := c.Checker.CheckDraft(ctx, draft, t)
	report.Warnings = append(report.Warnings, advice.Texts(warnings...)...)
	report.Warnings = append(report.Warnings, retentionWarnings(t.Next().Etcd.Get, draft.Variables())...)
	report.Secret = format.OrNull(c.secret.String())
	units := c.planUnits(ctx, host, draft, &report)
	if err != nil {
		return report, err
	}

	isComplete := change.IsEmpty() && units.IsEmpty() && len(report.Timers) == 0 && c.exists(configuredSecret(draft))
	if isComplete && len(report.NewPeerURLs) == 0 && !c.isUnfinished() {
		report.State = Unchanged
		return report, nil
	}

	if !c.Yes {
		return report, nil
	}

	if err := c.updatePeerURLs(ctx, draft, report.NewPeerURLs); err != nil {
		return report, err
	}

	if err := c.write(ctx, t, draft, change); err != nil {
		return report, err
	}

	report.State = Written
	if err := installUnits(ctx, t.Manager, units); err != nil {
		return report, err
	}

	err = c.finish(ctx, t, draft, &report)
	return report, err
}

// write installs the secret and the configuration, or neither.
func (c Command) write(ctx context.Context, t *etcdunit.Target, draft *conffile.Config, change confwrite.Change) error {
	removeSecret, err := c.installSecret(draft, t)
	if err != nil {
		return err
	}

	args := []string{command, "--yes"}
	if c.All {
		args = append(args, "--all")
	}

	// InstallAs saves the job, writes the file, and undoes that if the check fails. finish removes the job.
	err = change.InstallAs(ctx, statedir.Job{Args: append(args, c.given.Args()...)}, func(ctx context.Context) error {
		_, err := c.Checker.CheckHost(ctx)
		return err
	})
	if err != nil {
		removeSecret()
	}

	return err
}

// finish runs once the configuration is written. It prepares the directory for snapshots, starts the timers if All is
// set, and marks the job as finished.
func (c Command) finish(ctx context.Context, t *etcdunit.Target, draft *conffile.Config, report *Report) error {
	c.recordPeers(ctx, draft)
	if dir := backup.ReadConfig(draft.Variables()).Directory(); t.Unmounted(ctx, dir) == "" {
		if err := snapshots.CreateDir(c.path(dir)); err != nil {
			report.Warnings = append(report.Warnings, advice.In(err))
		}
	}

	if c.All {
		if err := c.startTimers(ctx, t, draft, report.Timers); err != nil {
			return err
		}
		if err := firstrun.Start(ctx, t.Manager); err != nil {
			report.Warnings = append(report.Warnings, advice.In(err))
		}
	}

	if err := statedir.JobFileOf(c.root).Finish(command); err != nil {
		return exit.WriteFailed(err)
	}

	return nil
}

func (c Command) isUnfinished() bool { return statedir.JobFileOf(c.root).Read().Command() == command }

// observe queries the cluster with a configuration. Unless it returns an error, the caller must close the observer.
func (c Command) observe(ctx context.Context, conf *conffile.Config) (h observer, status joiner.Status, err error) {
	if h, err = c.openWith(ctx, conf); err != nil {
		return nil, status, err
	}

	if status, _, err = h.Observe(ctx); err != nil {
		h.Close()
		return nil, status, exit.Refused(err)
	}

	return h, status, nil
}

func (c Command) openWith(ctx context.Context, conf *conffile.Config) (observer, error) {
	s, err := c.Checker.Settings(ctx, conf)
	if err != nil {
		return nil, err
	}
	return c.open(s)
}

// recordPeers saves the members' addresses on this host, for a later start without data. If that fails, maintain or the
// next start does it.
func (c Command) recordPeers(ctx context.Context, conf *conffile.Config) {
	h, err := c.openWith(ctx, conf)
	if err != nil {
		return
	}
	defer h.Close()

	if _, o, err := h.Observe(ctx); err == nil {
		h.RecordPeers(o)
	}
}

// checkAdopted checks a host that already has a configuration. It finishes an earlier run that was
// interrupted. With All, it adds what the host lacks.
func (c Command) checkAdopted(ctx context.Context, conf *conffile.Config) (Report, error) {
	// A flag may name a temporary file, of which the configuration names a permanent copy. toCopy has the flags whose
	// files need a new copy. They are not compared with the configuration, but written to it.
	given, toCopy := c.given.WithCopies(c.root)
	maps.DeleteFunc(given, func(flag, _ string) bool { return toCopy[flag] != "" })
	report, err := ReportExisting(conf, given)
	if err != nil {
		return report, err
	}

	t, err := c.namedUnit(ctx, conf.Unit)
	if err != nil {
		return report, err
	}
	defer t.Close()

	file := confwrite.File{By: command, Earlier: report.Text, Variables: toCopy.Variables()}
	ofPeers, err := c.checkPeersOfAdopted(ctx, t, conf, file)
	if err != nil {
		return report, err
	}
	report.Warnings = advice.Texts(ofPeers...)

	report.NewPeerURLs = c.correctionOfAdopted(ctx, t, conf)
	leavesLocalhost := len(report.NewPeerURLs) > 0
	if leavesLocalhost {
		file.Drop = []string{environ.OfFlag(peerURLsFlag)}
	}

	changesFile := leavesLocalhost || len(toCopy) > 0
	host := c.installer(t)
	units := host.PrepareUnits()
	changesInstallation := !units.IsEmpty() || host.OutdatedLink(report.Text) != ""
	if c.All || changesFile || changesInstallation || c.isUnfinished() {
		return c.install(ctx, t, file, report)
	}

	if c.Yes && !t.RunsApply() {
		if err := t.Reload(ctx); err != nil {
			return report, err
		}
	}

	warnings, err := c.Checker.CheckHost(ctx)
	report.Warnings = append(report.Warnings, advice.Texts(warnings...)...)
	report.describeUnits(units)
	report.describeTimers(ctx, host, units, false)
	return report, err
}

// Flags holds the values of global flags, by their names.
type Flags = confwrite.Flags

// FlagsToStore returns the flags that were given to adopt in the form in which the configuration stores them. It returns an
// error if one of them must not be stored.
func FlagsToStore(given Flags) (Flags, error) {
	if err := checkNoBootstrap(given); err != nil {
		return nil, err
	}
	return given.ForStorage()
}

func checkNoBootstrap(f Flags) error {
	const why = "could bootstrap a second cluster after the loss of a disk, and a running cluster does not need it: omit the flag"
	if strings.EqualFold(f["initial-cluster-state"], joiner.StateNew) {
		return exit.Usagef("--initial-cluster-state=new %s", why)
	}
	for _, flag := range []string{"discovery", "discovery-token", "discovery-endpoints", "discovery-user", "discovery-password"} {
		if f[flag] != "" {
			return exit.Usagef("--%s belongs to a discovery token, which %s", flag, why)
		}
	}
	return nil
}

// ReportExisting handles a host that already has a configuration. It returns a report if that configuration was written by adopt
// and matches the given flags. Otherwise it returns an error, because a configuration is never overwritten.
func ReportExisting(conf *conffile.Config, given Flags) (Report, error) {
	text, _ := boundedfile.Read(filepath.Join(conf.Root, confwrite.Path))
	if !confwrite.WrittenBy(command, string(text), environ.OfFlag("endpoints")+"=", environ.OfFlag("cluster-size")+"=") {
		return Report{}, exit.Refused(fmt.Errorf("this host has a configuration already (%s), which adopt does not overwrite: "+
			"check it with elastic-etcd check-config", sourceOf(conf)))
	}
	if unit := given["unit"]; unit != "" && unit != conf.Unit {
		return Report{}, exit.Refused(fmt.Errorf("elastic-etcd manages one etcd on a host, and here that is %s, so %s stays unmanaged", conf.Unit, unit))
	}
	if lines := missingLines(conf.Variables(), given); len(lines) > 0 {
		return Report{}, exit.Refused(advice.Errorf("this host was adopted with other settings, "+
			"which adopt does not overwrite: set %s in %s, and run `systemctl daemon-reload`",
			strings.Join(lines, " and "), confwrite.Path))
	}
	return Report{State: Unchanged, Unit: conf.Unit, File: confwrite.Path, Text: string(text), Undo: undoCommand}, nil
}

func sourceOf(conf *conffile.Config) string {
	if len(conf.Files()) == 0 {
		return "on the kernel command line"
	}
	return strings.Join(conf.Files(), ", ")
}

// missingLines returns the lines that the configuration would need in order to match the given flags.
func missingLines(vars environ.Vars, given Flags) (lines []string) {
	for _, flag := range given.Names() {
		want := confwrite.Variable{Name: environ.OfFlag(flag), Value: given[flag]}
		got := vars.Get(want.Name)
		if flag == "endpoints" { // the stored value also contains the members' endpoints, which adopt added
			want.Value = strings.Join(union(settings.SplitList(got), settings.SplitList(want.Value)), ",")
		}
		if got != want.Value {
			lines = append(lines, want.String())
		}
	}
	return lines
}

// union concatenates the lists, and drops duplicates.
func union(lists ...[]string) (all []string) {
	for _, item := range slices.Concat(lists...) {
		if !slices.Contains(all, item) {
			all = append(all, item)
		}
	}
	return all
}
