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
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Command is one invocation of setup, from its input to its output.
type Command struct {
	Request
	SecretFile string // "-" for standard input
	Env        environ.Vars
	Printer    output.Printer
	Stderr     io.Writer

	checker Checker
}

// Run sets up this host, waits for etcd to serve, and prints the report.
func (c *Command) Run(ctx context.Context, checker Checker) error {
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
	if to := c.Flags["snapshot-recipient"]; to != "" {
		if c.Flags["snapshot-recipient"], err = (snapfile.Recipients{to}).ForStorage(); err != nil {
			return exit.With(exit.CodeUsage, err)
		}
	}
	if c.Secret, err = exit.RunInterruptibly(ctx, c.readSecret); err != nil {
		return err
	}
	if os.Geteuid() != 0 {
		return exit.Refused(errors.New("setup changes this host's configuration: run it as root"))
	}
	c.checker = checker
	report, s, err := setUp(ctx, c.Request, checker)
	if err != nil {
		return err
	}
	report.Warnings = append(report.Warnings, c.snapshotBucketWarnings(ctx, s)...)
	starts := !c.DryRun && !c.NoStart && !c.UnitOnly
	waits := starts && !c.NoBlock && !c.Standby
	if starts && !waits { // otherwise the wait shows the cause
		report.Warnings = append(report.Warnings, TokenWarnings(ctx, s, c.Env)...)
	}
	if mayJoin := !c.New && !c.UnitOnly; mayJoin {
		report = report.beforeJoin(s, waits)
	}
	var writeErr error
	if !c.Printer.IsJSON() {
		writeErr = c.Printer.Result("the report", report)
	}
	if starts && c.Standby && !c.Printer.IsJSON() {
		fmt.Fprintln(c.Printer.Out, "As a spare, this host joins once the cluster has room. To see its state, run: systemctl status", format.ShellWord(report.Unit))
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
		logging.PrintMessage(c.Stderr, fmt.Sprintf("warning: %v. The copy that setup installs is readable only by root", err))
	}
	return cas, nil
}

// awaitService waits until etcd serves clients, and then reports whether other hosts can connect to it.
func (c *Command) awaitService(ctx context.Context, report *Report, s settings.Settings) error {
	if c.Printer.IsJSON() { // warn now, because the JSON is printed only after the wait, and a closed port may be the reason for waiting
		for _, warning := range report.Firewall {
			logging.PrintMessage(c.Stderr, "warning: "+warning)
		}
	}
	if err := c.wait(ctx, *report, s); err != nil {
		return err
	}
	s = c.reread(ctx, s) // this host may have fetched the cluster's settings
	report.Serves = true
	report.ClusterSettings = takenFromCluster(s)
	if !c.Printer.IsJSON() {
		fmt.Fprint(c.Printer.Out, report.afterJoinText(s))
	}
	for _, warning := range slices.Concat([]string{DroppedSecretWarning(s.Certs)}, provisionalWarnings(s), readCluster(ctx, s).warnings(s)) {
		if warning != "" && !slices.Contains(report.Warnings, warning) {
			report.Warnings = append(report.Warnings, warning)
			logging.PrintMessage(c.Stderr, "warning: "+warning)
		}
	}
	switch cause := WhyUnreachable(ctx, s); {
	case c.Printer.IsJSON() && cause != "" && !slices.Contains(report.Warnings, cause):
		report.Warnings = append(report.Warnings, cause)
	case c.Printer.IsJSON():
	case cause != "":
		fmt.Fprintln(c.Printer.Out, "etcd serves, but "+format.PrintableLines(cause))
	default:
		fmt.Fprintln(c.Printer.Out, "etcd serves clients. To see the cluster, run: elastic-etcd status")
	}
	return nil
}

func (c *Command) wait(ctx context.Context, report Report, s settings.Settings) error {
	terminal := screen.IsTerminal(c.Stderr)
	w := Watch{
		Unit:      report.Unit,
		LacksNew:  report.LacksNew,
		DeadAfter: time.Duration(s.Policy.DeadAfter),
		Timeout:   s.Timeout,
		Out:       c.Stderr,
		Terminal:  terminal && c.Env.Get("TERM") != "dumb",
	}
	w.Obstacles = func(ctx context.Context) string { return Obstacles(ctx, c.withoutPlaceholders(ctx, s)) }
	w.IsVoter = func(ctx context.Context) bool { return IsVoter(ctx, c.withoutPlaceholders(ctx, s)) }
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
	if conf, _ := conffile.Read(""); conf != nil { // CheckHost reports any error
		if current, err := c.checker.Settings(ctx, conf); err == nil {
			return current
		}
	}
	return s
}
