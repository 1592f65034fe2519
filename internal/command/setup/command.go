package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Command is one invocation of setup, from its input to its output.
type Command struct {
	Request
	SecretFile string // "-" for standard input
	Env        environ.Vars
	ReadHost   func() conffile.Host
	Printer    output.Printer
	Stderr     io.Writer
	Console    *screen.Console // nil unless a person follows Stderr

	checker Checker
	began   time.Time
}

// checkFlags rejects invalid values, and converts the others to the form in which they are stored.
func (c *Command) checkFlags() error {
	if err := settings.CheckYesOrNo("inherit", c.Inherit); err != nil {
		return err
	}

	if err := cmp.Or(settings.CheckYesOrNo("daily-snapshot", c.DailySnapshot), checkUnitOnly(c.Request)); err != nil {
		return err
	}

	err := backup.Config{Every: c.Flags["snapshot-every"], Budget: c.Flags["snapshot-budget"]}.CheckFrequent()
	if err != nil {
		return err
	}

	c.Flags, _ = c.Flags.WithCopies("")
	if to := c.Flags["snapshot-recipient"]; to != "" {
		if c.Flags["snapshot-recipient"], err = (snapfile.Recipients{to}).ForStorage(); err != nil {
			return exit.With(exit.CodeUsage, err)
		}
	}

	return nil
}

// Run sets up this host, waits for etcd to serve, and prints the report.
func (c *Command) Run(ctx context.Context, checker Checker) error {
	err := c.checkFlags()
	if err != nil {
		return err
	}

	if c.Secret, err = exit.RunInterruptibly(ctx, c.readSecret); err != nil {
		return err
	}

	if os.Geteuid() != 0 {
		return exit.Refused(errors.New("setup changes this host's configuration: run it as root"))
	}

	c.checker, c.began = checker, time.Now()
	c.Before = c.ReadHost() // only now, because a secret on a pipe may take any time
	c.Console.SetActivity("Setting up this host")
	report, s, err := setUp(ctx, c.Request, checker)
	if err != nil {
		return err
	}

	report.Warnings = append(report.Warnings, advice.Texts(c.snapshotBucketWarnings(ctx, s)...)...)
	starts := !c.DryRun && !c.NoStart && !c.UnitOnly
	waits := starts && !c.NoBlock && !c.Standby
	if starts && !waits { // otherwise the wait shows the cause
		report.Warnings = append(report.Warnings, advice.Texts(TokenWarnings(ctx, s, c.Env)...)...)
	}

	if mayJoin := !c.New && !c.UnitOnly; mayJoin {
		report = report.beforeJoin(s, waits)
	}

	var writeErr error
	if !c.Printer.IsJSON() {
		writeErr = c.Printer.Result("the report", report)
	}

	if starts && !waits {
		c.printText(starting{unit: report.Unit, isSpare: c.Standby})
	}

	if waits {
		err = c.awaitService(ctx, &report, s)
	}

	if c.Printer.IsJSON() {
		writeErr = c.Printer.Result("the report", report)
	}

	return cmp.Or(err, writeErr)
}

// checkUnitOnly rejects the flags that would have no effect with --unit-only.
func checkUnitOnly(r Request) error {
	ineffective := slices.DeleteFunc(r.Flags.Names(), func(flag string) bool { return flag == "unit" || flag == "etcd-version" })
	if r.DailySnapshot != "" {
		ineffective = slices.Insert(ineffective, 0, "daily-snapshot")
	}

	if r.Inherit != "" {
		ineffective = slices.Insert(ineffective, 0, "inherit")
	}

	if r.OpenFirewall {
		ineffective = slices.Insert(ineffective, 0, "open-firewall")
	}

	if r.UnitOnly && len(ineffective) > 0 {
		return exit.Usagef("--unit-only writes no configuration, so --%s would have no effect: omit one of the two flags", ineffective[0])
	}

	return nil
}

// readSecret reads --secret-file only once, so that it can be a pipe. It returns nil if the flag is
// not set.
func (c *Command) readSecret() (secret.CAs, error) {
	path := c.SecretFile
	if path == "" {
		return nil, nil
	}
	cas, err := confwrite.ReadSecretOnce(path)
	if err != nil {
		return nil, exit.Usagef("--secret-file: %w", err)
	}
	if err := secret.CheckPrivate(path); err != nil {
		logging.PrintWarning(c.Stderr, fmt.Sprintf("%v. The copy that setup installs is readable only by root", err))
	}
	return cas, nil
}

// awaitService waits until etcd serves clients, and then reports whether other hosts can connect to it.
func (c *Command) awaitService(ctx context.Context, report *Report, s settings.Settings) error {
	if c.Printer.IsJSON() { // warn now, because the JSON is printed only after the wait, and a closed port may be the reason for waiting
		for _, warning := range report.Firewall {
			logging.PrintWarning(c.Stderr, warning)
		}
	}

	if err := c.wait(ctx, *report, s); err != nil {
		return err
	}

	s = c.reread(ctx, s) // this host may have fetched the cluster's settings
	report.Serves = true
	report.ClusterSettings = takenFromCluster(s)
	c.printText(report.afterJoin(s))

	c.Console.SetActivity("Checking the cluster")
	cluster := readCluster(ctx, s)
	warnings := slices.Concat([]string{DroppedSecretWarning(s.Certs)}, provisionalWarnings(s), cluster.warnings(s))
	for _, warning := range warnings {
		if warning != "" && !slices.Contains(advice.Strings(report.Warnings), warning) {
			report.Warnings = append(report.Warnings, advice.Text(warning))
			logging.PrintWarning(c.Stderr, warning)
		}
	}

	cause := WhyUnreachable(ctx, s)
	if cause != nil {
		report.warnf("%s", cause)
	}

	joined := readJoin(s.HistoryDir, c.began).without(cluster.status.Cluster.Members)
	c.printText(serving{whyUnreachable: cause, join: joined, isNewCluster: c.New, canAddClients: s.IssuesCertificates()})
	return nil
}

// printText adds to the report, unless that is JSON. The host is set up by now, so a failed write is no failure of setup.
func (c *Command) printText(r output.Result) {
	if !c.Printer.IsJSON() {
		_ = c.Printer.Result("the report", r)
	}
}

func (c *Command) wait(ctx context.Context, report Report, s settings.Settings) error {
	w := Watch{
		Unit:      report.Unit,
		LacksNew:  report.LacksNew,
		PeerURLs:  s.Policy.PeerURLs,
		DeadAfter: time.Duration(s.Policy.DeadAfter),
		Timeout:   s.Timeout,
		progress:  progress{out: c.Stderr, console: c.Console},
	}
	w.Obstacles = func(ctx context.Context) cause { return findObstacles(ctx, c.withoutPlaceholders(ctx, s)) }
	w.IsVoter = func(ctx context.Context) bool { return IsVoter(ctx, c.withoutPlaceholders(ctx, s)) }
	w.AwaitedHosts = func(ctx context.Context) cause { return findAwaitedHosts(ctx, c.reread(ctx, s)) }
	w.Decide = func(ctx context.Context) joiner.Plan { return decideAgain(ctx, c.reread(ctx, s)) } // with the new secret
	return w.Wait(ctx)
}

// withoutPlaceholders returns s, or reads the settings again if s contains placeholders. It does if it
// was derived before the host's address or a DNS record was available.
func (c *Command) withoutPlaceholders(ctx context.Context, s settings.Settings) settings.Settings {
	if s.PlaceholderReason == "" {
		return s
	}
	return c.reread(ctx, s)
}

// reread returns the settings of the installed configuration, or s if that fails.
func (c *Command) reread(ctx context.Context, s settings.Settings) settings.Settings {
	if current, err := c.checker.HostSettings(ctx); err == nil {
		return current
	}
	return s
}
