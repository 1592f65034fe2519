// Package detach implements the detach command, which lets a member start without elastic-etcd. It copies the drop-ins
// that elastic-etcd has generated for etcd's unit from /run to /etc, and then sets the host's configuration aside.
package detach

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

// Run detaches etcd's unit, and logs each change. Unless yes is set, it only logs them.
func Run(ctx context.Context, yes bool, log *logrus.Logger) error {
	if os.Geteuid() != 0 {
		return exit.Refused(errors.New("detach changes this host's configuration: run it as root"))
	}

	config, configErr := generator.ReadConfig("")
	cmdline, cmdlineErr := generator.ReadCmdline("")
	if err := errors.Join(configErr, cmdlineErr, checkConfig(config, cmdline)); err != nil {
		return exit.Refused(err)
	}

	ctx = context.WithoutCancel(ctx) // a signal must not leave the host half detached
	name, _ := generator.UnitOf(config, cmdline)
	t, err := etcdunit.Named(ctx, name)
	if err != nil {
		return err
	}
	defer t.Close()

	if err := checkUnit(t.Unit, config); err != nil {
		return exit.Refused(err)
	}

	copies, err := planCopies(t.Unit, readFile)
	if err != nil {
		return exit.Refused(err)
	}

	r := report{unit: name, steps: steps(ctx, t, copies, config.Files), copies: copies, isDryRun: !yes}
	err = r.takeSteps(logrole.Detail.In(log))
	logging.ConsoleOf(log).Print(r.Draw)
	return err
}

// takeSteps makes the changes, unless this is a dry run, and logs them.
func (r *report) takeSteps(log logrus.FieldLogger) error {
	if r.isDryRun {
		for _, s := range r.steps {
			log.Infof("would %s", s.text)
		}
		log.Info("nothing was changed. To make these changes, run: elastic-etcd detach --yes")
		return nil
	}

	for _, s := range r.steps {
		if err := s.do(); err != nil {
			return exit.Unexpected(fmt.Errorf("%s: %w", s.text, err))
		}
		r.done++
		log.Infof("done: %s", s.text)
	}

	log.Infof("%s now starts without elastic-etcd. %s", r.unit, noMaintenance)
	if len(r.copies) > 0 {
		log.Infof("to %s %s", editCopies, format.Join(r.copies, ", ", func(c fileCopy) string { return c.to }))
	}

	return nil
}

func checkConfig(config generator.Config, cmdline generator.Cmdline) error {
	inGroup, _ := strconv.ParseBool(config.Vars[environ.OfFlag("group")])
	isOutsideEtc := func(file string) bool { return !strings.HasPrefix(file, "/etc/") }
	switch {
	case cmdline.Configures() || slices.ContainsFunc(config.Files, isOutsideEtc):
		return errors.New("this host has settings on the kernel command line or outside /etc, which would return at the next boot: move them to /etc/elastic-etcd")
	case !config.Configured():
		return errors.New("this host has no configuration of elastic-etcd, so there is nothing to detach")
	case inGroup:
		return errors.New("this host belongs to a group, and would leave the cluster when it powers off: first run elastic-etcd setup --group=false")
	}
	return nil
}

// checkUnit refuses a unit for which a copy of the drop-ins is not enough.
func checkUnit(u generator.Unit, config generator.Config) error {
	switch {
	case !u.Generated():
		return fmt.Errorf("%s does not use the generator's drop-in, so detach cannot remove its calls of elastic-etcd: see systemctl cat %[1]s", u.Name)
	case u.MainPID == 0:
		return fmt.Errorf("etcd is not running, so its settings are not known to work: run systemctl start %s", u.Name)
	case !hasDecision(u) && configuresEtcd(config):
		return errors.New("the running etcd did not get its settings from elastic-etcd: first run elastic-etcd restart")
	}
	return nil
}

// hasDecision reports whether elastic-etcd has decided a start of the unit since the boot.
func hasDecision(u generator.Unit) bool {
	return slices.Contains(u.DropIns, generator.DropInPath(generator.RuntimeDir, u.Name, generator.DropInName))
}

// configuresEtcd reports whether etcd gets settings from the configuration. One that adopt has written only describes the cluster.
func configuresEtcd(config generator.Config) bool {
	for name, value := range config.Vars {
		derivesURLs := name == environ.OfFlag("hosts") || name == environ.OfFlag("secret-file")
		isForEtcd := derivesURLs || strings.HasPrefix(name, "ETCD_")
		if isForEtcd && value != "" {
			return true
		}
	}
	return false
}

type step struct {
	text string
	do   func() error
}

// steps writes all copies before it removes anything, so that etcd has its settings after a crash at any point.
func steps(ctx context.Context, t *etcdunit.Target, copies []fileCopy, configFiles []string) []step {
	var all []step
	for _, c := range copies {
		all = append(all, step{"copy " + c.from + " to " + c.to, c.write})
	}

	all = append(all, step{"stop and disable the timers and services of elastic-etcd", func() error { return disableUnits(ctx, t.Reload) }})
	for _, file := range slices.Backward(configFiles) {
		all = append(all, step{"rename " + file + " to " + file + ".detached", func() error { return os.Rename(file, file+".detached") }})
	}

	for _, file := range leftovers(t.Unit) {
		if _, err := os.Lstat(file); err == nil {
			all = append(all, step{"remove " + file, func() error { return os.Remove(file) }})
		}
	}

	return append(all, step{"reload systemd", func() error { return t.Reload(ctx) }})
}

// leftovers returns the files to remove, if they exist. The copy of the cluster's settings stays, like the configuration,
// for a later setup.
func leftovers(u generator.Unit) (files []string) {
	for _, path := range u.DropIns {
		if isOwnDropIn(path) && filepath.Dir(filepath.Dir(path)) == generator.RuntimeDir { // it would override its copy until the next boot
			files = append(files, path)
		}
	}

	text, _ := boundedfile.Read(confwrite.Path) // a host may have only other files
	if confwrite.HasMadeLink(string(text)) {
		files = append(files, etcdunit.GeneratorLink)
	}
	return append(files, statedir.ClusterSettingsOf("", u.Name).CredentialsFile())
}
