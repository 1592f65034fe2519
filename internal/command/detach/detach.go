// Package detach implements the detach command, which lets a member start without elastic-etcd. It copies the drop-ins
// that elastic-etcd has generated for etcd's unit from /run to /etc, and then sets the host's configuration aside.
//
// On a configured host, the systemd generator of elastic-etcd adds "elastic-etcd apply" to etcd's unit. Before each
// start, apply decides how etcd starts, and delivers the settings in drop-ins and files below /run. A hook is
// "elastic-etcd apply" in a command that the operator has added to etcd's unit, such as an ExecStartPre=, or in a
// oneshot unit that precedes it. detach cannot remove it: see hook.go.
//
// The steps remove the files from which they were planned. So detach saves its choices in a job (statedir.Job) before
// it changes a file, and a run that finds the job finishes the interrupted one.
package detach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/hookunits"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/config/unitcopy"
	"github.com/sttts/elastic-etcd/internal/rules/startblock"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

// jobName is the name of this command.
const jobName = "detach"

// Command is one invocation of detach.
type Command struct {
	Yes bool // make the changes, instead of only showing them
	// New lets etcd bootstrap a cluster with its own settings, on a host that has no data.
	New bool
	// Hosts lists further hosts that New asks for a member, in the form of --hosts.
	Hosts   string
	Unit    string // "" unless the operator has named one
	Log     *logrus.Logger
	Printer output.Printer
	Config  conffile.Host
	// Settings returns the settings of etcd's next start.
	Settings func(context.Context, *conffile.Config) (settings.Settings, error)

	root    string // the directory that contains /etc, or "" for /
	systemd systemd
	inspect func(context.Context) (stoppedHost, error)
}

// Run detaches etcd's unit, logs each change, and prints the report.
func (c Command) Run(ctx context.Context) error {
	if os.Geteuid() != 0 {
		return exit.Refused(errors.New("detach changes this host's configuration: run it as root"))
	}

	c.systemd = thisSystemd{}
	c.inspect = c.inspectThisHost
	return c.run(context.WithoutCancel(ctx)) // a signal must not leave the host half detached
}

func (c Command) run(ctx context.Context) error {
	if c.New && c.Hosts != "" {
		if _, err := address.ParseHosts(c.Hosts); err != nil {
			return exit.Usagef("--hosts: %w", err)
		}
	}

	config, cmdline := c.Config.Sources.Files, c.Config.Sources.Kernel
	if err := c.Config.Sources.Err; err != nil {
		return exit.Refused(err)
	}

	choices := statedir.JobFileOf(c.root).Read().Detach
	r := report{isDryRun: !c.Yes, isFresh: c.New, args: c.args()}
	if !choices.HasCopied {
		if err := c.plan(ctx, config, cmdline, &choices, &r); err != nil {
			return err
		}
	}

	r.unit, r.keepsHook = choices.Unit, choices.KeepsHook
	_, r.editedUnits = unitcopy.Installed(c.root)
	r.steps = append(r.steps, c.removalSteps(ctx, choices, config.Files)...)
	err := r.takeSteps(logrole.Detail.In(c.Log))
	return cmp.Or(err, c.Printer.Result("the report", r))
}

// plan finds etcd's unit, and adds the steps that precede the removal of the configuration.
func (c Command) plan(ctx context.Context, config generator.Config, cmdline generator.Cmdline, choices *statedir.DetachChoices, r *report) error {
	if conf := c.Config.Config; conf != nil && c.Unit != "" && c.Unit != conf.Unit {
		return exit.Refused(fmt.Errorf("this host's configuration and its timers are for %s, and not for %s", conf.Unit, c.Unit))
	}

	if choices.Unit = c.hookedUnit(); choices.Unit != "" {
		return c.planBesideHook(config, choices)
	}

	if choices.Unit = c.formerlyHookedUnit(config); choices.Unit != "" {
		return c.planHandover(ctx, config, choices, r)
	}

	if err := checkConfig(config, cmdline); err != nil {
		return exit.Refused(err)
	}

	choices.Unit, _ = generator.Host{Root: c.root}.UnitOf(config, cmdline)
	return c.planHandover(ctx, config, choices, r)
}

// planHandover adds the steps after which etcd no longer needs the configuration. They come first, so that etcd has its
// settings after a crash at any point.
func (c Command) planHandover(ctx context.Context, config generator.Config, choices *statedir.DetachChoices, r *report) error {
	u, err := c.systemd.Unit(ctx, choices.Unit)
	if err != nil {
		return err
	}

	choices.Leftovers = c.leftovers(u)
	if u.Generated() && u.MainPID == 0 {
		return c.planWithoutMember(ctx, u, config, choices, r)
	}

	if err := checkUnit(u, config); err != nil {
		return exit.Refused(err)
	}
	if c.New {
		return exit.Refused(errors.New("--new is for a host that has lost its data, but etcd is running"))
	}

	if choices.Label == "" || choices.Invocation != u.Invocation { // a later start may depend on the copies of the last run
		choices.Label = unusedLabel(u)
		choices.Invocation = u.Invocation
	}

	r.copies, err = planCopies(u, choices.Label, func(path string) (file, error) { return readFile(c.root + path) })
	if err != nil {
		return exit.Refused(err)
	}

	for _, f := range r.copies {
		r.steps = append(r.steps, c.recorded(*choices, "copy "+f.from+" to "+f.to, func() error { return f.write(c.root) }))
	}

	r.steps = append(r.steps, c.removeGuard(u)...)
	return nil
}

// recorded returns a step that first saves the job.
func (c Command) recorded(choices statedir.DetachChoices, text string, do func() error) step {
	return step{text, func() error {
		if _, err := statedir.JobFileOf(c.root).Begin(statedir.Job{Args: c.args(), Detach: choices}); err != nil {
			return err
		}
		return do()
	}}
}

// args returns the command line that makes the changes.
func (c Command) args() []string {
	args := []string{jobName}
	if c.Unit != "" {
		args = append(args, "--unit", c.Unit)
	}
	if c.New {
		args = append(args, "--new")
	}
	if c.New && c.Hosts != "" {
		args = append(args, "--hosts", c.Hosts)
	}
	return append(args, "--yes")
}

// takeSteps makes the changes, unless this is a dry run, and logs them.
func (r *report) takeSteps(log logrus.FieldLogger) error {
	if r.isDryRun {
		return nil
	}

	for _, s := range r.steps {
		if err := s.do(); err != nil {
			return exit.Unexpected(fmt.Errorf("%s: %w", s.text, err))
		}
		r.done++
		log.Infof("done: %s", s.text)
	}

	return nil
}

func checkConfig(config generator.Config, cmdline generator.Cmdline) error {
	inGroup := environ.IsOn(config.Vars[environ.OfFlag("group")])
	isOutsideEtc := func(file string) bool { return !strings.HasPrefix(file, "/etc/") }
	switch {
	case cmdline.Configures() || slices.ContainsFunc(config.Files, isOutsideEtc):
		return errors.New("this host has settings on the kernel command line or outside /etc, which would return at the next boot: move them to /etc/elastic-etcd")
	case !config.Configured():
		return errors.New("this host has no configuration of elastic-etcd, so there is nothing to detach")
	case inGroup:
		return advice.Errorf("this host belongs to a group, and would leave the cluster when it powers off: " +
			"first run `elastic-etcd setup --group=false`")
	}
	return nil
}

// checkUnit refuses a unit for which a copy of the drop-ins is not enough.
func checkUnit(u generator.Unit, config generator.Config) error {
	switch {
	case !u.Generated() && !slices.Contains(u.DropIns, hookDropIn(u.Name)):
		return fmt.Errorf("%s does not use the generator's drop-in, so detach cannot remove its calls of elastic-etcd: see systemctl cat %[1]s", u.Name)
	case u.MainPID == 0:
		return errNotRunning(u)
	case !hasDecision(u) && configuresEtcd(config):
		return advice.Errorf("the running etcd did not get its settings from elastic-etcd: " +
			"first run `elastic-etcd restart`")
	}
	return nil
}

func errNotRunning(u generator.Unit) error {
	return advice.Errorf("etcd is not running, so its settings are not known to work: run `systemctl start %s`",
		u.Name)
}

// hasDecision reports whether elastic-etcd has decided a start of the unit since the boot.
func hasDecision(u generator.Unit) bool {
	return slices.Contains(u.DropIns, generator.DropInPath(generator.RuntimeDir, u.Name, generator.DropInName))
}

// configuresEtcd reports whether etcd gets settings from the configuration. One that adopt has written only describes the cluster.
func configuresEtcd(config generator.Config) bool {
	for name, value := range config.Vars {
		if strings.HasPrefix(name, "ETCD_") && value != "" {
			return true
		}
	}
	return derivesURLs(config)
}

func derivesURLs(config generator.Config) bool {
	return config.Vars[environ.OfFlag("hosts")] != "" || config.Vars[environ.OfFlag("secret-file")] != ""
}

type step struct {
	text string
	do   func() error
}

// removalSteps returns the steps that end the work of elastic-etcd on this host. Each can be repeated.
func (c Command) removalSteps(ctx context.Context, choices statedir.DetachChoices, configFiles []string) []step {
	choices.HasCopied = true
	disable := func() error { return cmp.Or(c.systemd.DisableUnits(ctx), c.markUnchecked(choices.Unit)) }
	all := []step{c.recorded(choices, "stop and disable the timers and services of elastic-etcd", disable)}

	for _, file := range slices.Backward(configFiles) {
		rename := func() error { return atomicfile.Rename(c.root+file, c.root+file+".detached") }
		all = append(all, step{"rename " + file + " to " + file + ".detached", rename})
	}

	for _, file := range choices.Leftovers {
		if _, err := os.Lstat(c.root + file); err == nil {
			all = append(all, step{"remove " + file, func() error { return atomicfile.Remove(c.root + file) }})
		}
	}

	units, _ := unitcopy.Installed(c.root)
	for _, file := range units {
		all = append(all, step{"remove " + file, func() error { return unitcopy.Remove(c.root, file) }})
	}

	if choices.KeepsHook {
		all = append(all, step{"start the timers of the hook", func() error { return c.restartHookTimers(ctx, choices) }})
	}

	return append(all, step{"reload systemd", func() error {
		if err := c.systemd.Reload(ctx); err != nil {
			return err
		}
		return statedir.JobFileOf(c.root).Finish(jobName)
	}})
}

// markUnchecked is needed because nothing will record whether the next starts have a quorum.
func (c Command) markUnchecked(unit string) error {
	conf := c.Config.For(unit).Config
	if conf == nil {
		return nil
	}
	return statedir.StartFileOf(conf.HistoryDir(), unit).SaveChecked(false)
}

// leftovers returns the files to remove, if they exist. The copy of the cluster's settings stays, like the configuration,
// for a later setup.
func (c Command) leftovers(u generator.Unit) (files []string) {
	for _, path := range u.DropIns {
		if isOwnDropIn(path) && filepath.Dir(filepath.Dir(path)) == generator.RuntimeDir { // it would override its copy until the next boot
			files = append(files, path)
		}
	}

	files = slices.Concat(files, c.madeLink(), hookunits.Files(c.root), c.metricsFiles())
	files = append(files, startblock.Path(u.Name)) // only the configuration keeps it from failing each start
	if isOnlyHook := len(hookstate.HookedUnits(c.root)) <= 1; isOnlyHook {
		files = append(files, confwrite.HookGenerator)
	}
	if hookstate.ReadOwner(c.root).Scope == hookstate.All { // a hook that is put back gets its timers again
		files = slices.DeleteFunc(files, func(file string) bool { return file == hookstate.OwnerFile })
	}
	return append(files, statedir.ClusterSettingsOf("", u.Name).CredentialsFile(), string(hookstate.HookFileOf("", u.Name)))
}

// defaultMetricsDir is the directory that elastic-etcd-metrics.service names.
const defaultMetricsDir = "/var/lib/prometheus/node-exporter"

// metricsFiles returns the metrics that nothing will renew.
func (c Command) metricsFiles() []string {
	return statedir.MetricsFiles(c.root, c.Config.Variables().Get(environ.OfFlag("metrics-dir")), defaultMetricsDir)
}

// madeLink returns the link to the generator, if setup or adopt has made it.
func (c Command) madeLink() []string {
	text, _ := boundedfile.Read(c.root + confwrite.Path) // a host may have only other files
	if !confwrite.HasMadeLink(string(text)) {
		return nil
	}
	return []string{etcdunit.GeneratorLink}
}
