// Package detach implements the detach command, which lets a member start without elastic-etcd. It copies the drop-ins
// that elastic-etcd has generated for etcd's unit from /run to /etc, and then sets the host's configuration aside.
package detach

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

// Run detaches etcd's unit, and logs each change. Unless yes is set, it only logs them.
func Run(ctx context.Context, yes bool, logf func(string, ...any)) error {
	if os.Geteuid() != 0 {
		return exit.Refused(errors.New("detach changes this host's configuration: run it as root"))
	}
	config, configErr := generator.ReadConfig("")
	cmdline, cmdlineErr := generator.ReadCmdline("")
	if err := errors.Join(configErr, cmdlineErr, checkConfig(config, cmdline)); err != nil {
		return exit.Refused(err)
	}
	name, _ := generator.UnitOf(config, cmdline)
	t, err := etcdunit.Named(ctx, name)
	if err != nil {
		return err
	}
	defer t.Close()
	if err := checkUnit(t.Unit, t.Etcd.File); err != nil {
		return exit.Refused(err)
	}
	copies, err := planCopies(t.Unit, boundedfile.Read)
	if err != nil {
		return exit.Refused(err)
	}
	for _, s := range steps(ctx, t, copies, config.Files) {
		if !yes {
			logf("would %s", s.text)
			continue
		}
		if err := s.do(); err != nil {
			return exit.Unexpected(fmt.Errorf("%s: %w", s.text, err))
		}
		logf("done: %s", s.text)
	}
	if yes {
		logf("%s now starts without elastic-etcd. Nothing renews its certificates or saves snapshots on this host", name)
	} else {
		logf("nothing was changed. To make these changes, run: elastic-etcd detach --yes")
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
func checkUnit(u generator.Unit, etcdFile string) error {
	switch {
	case !u.Generated():
		return fmt.Errorf("%s does not use the generator's drop-in, so detach cannot remove its calls of elastic-etcd: see systemctl cat %[1]s", u.Name)
	case etcdFile != "" || strings.Contains(strings.Join(u.Command, " "), "/run/elastic-etcd"):
		return fmt.Errorf(`the command of %s reads its settings from a file, which detach does not change: see "Keep an adopted member" in the manual`, u.Name)
	case u.MainPID == 0:
		return fmt.Errorf("etcd is not running, so its settings are not known to work: run systemctl start %s", u.Name)
	case !slices.Contains(u.DropIns, generator.DropInPath(generator.RuntimeDir, u.Name, generator.DropInName)):
		return errors.New("the running etcd did not get its settings from elastic-etcd: first run elastic-etcd restart")
	}
	return nil
}

type step struct {
	text string
	do   func() error
}

// steps writes all copies before it removes anything, so that etcd has its settings after a crash at any point.
func steps(ctx context.Context, t *etcdunit.Target, copies []fileCopy, configFiles []string) []step {
	var all []step
	for _, c := range copies {
		all = append(all, step{"copy " + c.from + " to " + c.to, func() error {
			_, err := atomicfile.Write(c.to, []byte(c.text), c.mode)
			return err
		}})
	}
	all = append(all, step{"disable the timers", func() error { return disableTimers(ctx) }})
	for _, file := range slices.Backward(configFiles) {
		all = append(all, step{"rename " + file + " to " + file + ".detached", func() error { return os.Rename(file, file+".detached") }})
	}
	for _, c := range copies {
		if strings.HasPrefix(c.from, generator.RuntimeDir+"/") { // it would override its copy until the next boot
			all = append(all, step{"remove " + c.from, func() error { return os.Remove(c.from) }})
		}
	}
	// The copy of the cluster's settings stays, like the configuration, for a later setup.
	keys := statedir.ClusterSettingsOf("", t.Name).CredentialsFile()
	if _, err := os.Lstat(keys); err == nil {
		all = append(all, step{"remove " + keys + ", the decrypted keys for the bucket", func() error { return os.Remove(keys) }})
	}
	return append(all, step{"reload systemd", func() error { return t.Reload(ctx) }})
}

func disableTimers(ctx context.Context) error {
	m, err := generator.Connect(ctx)
	if err != nil {
		return err
	}
	defer m.Close()
	for _, job := range []string{"maintain", "snapshot", "frequent", "metrics"} {
		timer := "elastic-etcd-" + job + ".timer"
		state, err := m.State(ctx, timer)
		if err == nil && state.Load == "loaded" {
			err = errors.Join(m.StopAndWait(ctx, timer), m.Disable(ctx, timer))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// fileCopy is the permanent copy of a drop-in, or of an environment file that a drop-in reads.
type fileCopy struct {
	from, to, text string
	mode           fs.FileMode
}

var (
	// ownLine matches the lines of a drop-in that run elastic-etcd or one of its units, and the comment about its origin.
	ownLine = lazyregexp.New(`(?m)^(#|ExecCondition=|ExecStartPost=|OnFailure=|(Wants|Requires|Before|After)=elastic-etcd).*\n`)
	envLine = lazyregexp.New(`(?m)^EnvironmentFile=-?(/.*)$`)

	// neverBootstrap changes the settings of an initial member's first start, with which etcd would bootstrap a second
	// cluster if it lost its data.
	neverBootstrap = strings.NewReplacer(
		`ETCD_INITIAL_CLUSTER_STATE="new"`, `ETCD_INITIAL_CLUSTER_STATE="existing"`, "ETCD_INITIAL_CLUSTER_STATE=new", "ETCD_INITIAL_CLUSTER_STATE=existing")
	unescapePath = strings.NewReplacer("%%", "%", `\\`, `\`)
)

// planCopies returns the files that give a unit the settings of its generated drop-ins. Each environment file precedes the
// drop-ins that read it. The drop-ins keep their numbers, so that the same settings take precedence as before.
func planCopies(u generator.Unit, read func(string) ([]byte, error)) (copies []fileCopy, err error) {
	inEtc := func(name string) string { return generator.DropInPath("/etc/systemd/system", u.Name, name) }
	for _, path := range u.DropIns {
		before, after, isOurs := strings.Cut(filepath.Base(path), "-elastic-etcd")
		if !isOurs || !strings.HasPrefix(path, "/run/") {
			continue
		}
		original, err := read(path)
		if err != nil {
			return nil, err
		}
		text := ownLine().ReplaceAllString(neverBootstrap.Replace(string(original)), "")
		for _, line := range envLine().FindAllStringSubmatch(text, -1) {
			from := unescapePath.Replace(line[1])
			i := slices.IndexFunc(copies, func(c fileCopy) bool { return c.from == from })
			if i < 0 {
				env, err := read(from)
				if err != nil {
					return nil, err
				}
				i = len(copies)
				copies = append(copies, fileCopy{from, inEtc(fmt.Sprintf("detached-%d.env", i)), neverBootstrap.Replace(string(env)), 0o600})
			}
			text = strings.Replace(text, line[0], "EnvironmentFile="+strings.ReplaceAll(copies[i].to, `\`, `\\`), 1)
		}
		if strings.Contains(text, "=") {
			copies = append(copies, fileCopy{path, inEtc(before + "-detached" + after), text, 0o644})
		}
	}
	return copies, nil
}
