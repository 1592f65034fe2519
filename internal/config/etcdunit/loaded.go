package etcdunit

// EnvironmentFile=- silently skips a file that systemd cannot read or parse. etcd would then run on
// its data at http://localhost, without TLS. The checks in this file keep it down instead.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/sys/selinux"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// CheckLoaded refuses a start for which systemd has not loaded the settings. The parameter inherited is the environment
// with which this process was started.
func (t *Target) CheckLoaded(ctx context.Context, host conffile.Host, inherited environ.Vars) error {
	if t.Manager == nil {
		return nil
	}

	conf := host.Config
	if conf != nil && conf.Unit != t.Name {
		conf = nil
	}

	if conf != nil && conf.LosesSettings() {
		return errNoSettings(errors.New(format.OneLine(host.Err)))
	}

	if err := t.CheckLoadable(conf); err != nil {
		return errNoSettings(err)
	}

	own := generator.OwnUnit()
	if own == "" || inherited.Get("INVOCATION_ID") == "" { // the environment is not that of a unit
		return nil
	}

	u := t.Unit
	if own != t.Name { // a oneshot unit that runs before etcd
		u, _ = t.Manager.Unit(ctx, own) // the zero value has no files
	}

	if files := skippedFiles(settingsFiles(u), u, inherited); len(files) > 0 {
		return errNoSettings(fmt.Errorf("systemd has not passed on the variables of %s: make sure that it can read that file", strings.Join(files, ", ")))
	}

	return nil
}

func errNoSettings(cause error) error {
	return exit.Refused(fmt.Errorf("etcd would start without its settings: %w", cause))
}

// CheckLoadable returns an error if systemd would not load the settings at the next start. conf may be nil.
func (t *Target) CheckLoadable(conf *conffile.Config) error {
	if t.Manager == nil {
		return nil
	}
	return checkLoadable(selinux.Host{}, t.Unit, conf)
}

func checkLoadable(kernel selinux.Kernel, u generator.Unit, conf *conffile.Config) error {
	if conf != nil {
		if err := conf.CheckListed(u); err != nil {
			return err
		}
		u = conf.AddTo(u)
	}

	for _, file := range settingsFiles(u) {
		if p := selinux.Unreadable(kernel, file.path); p != nil {
			return fmt.Errorf("%w: run %s && systemctl daemon-reload", p, p.Fix)
		}
	}

	return nil
}

// loadFindings is like CheckLoadable, for check-config. It also reports problems that keep systemd from running
// elastic-etcd at all.
func (t *Target) loadFindings(conf *conffile.Config) []conffile.Finding {
	if err := errors.Join(checkLoadable(selinux.Host{}, t.loaded, conf), checkOwnFiles(t.loaded)); err != nil {
		return []conffile.Finding{{Text: format.OneLine(err)}}
	}
	if why := t.loaded.Refusal(); why != "" {
		return []conffile.Finding{conffile.Finding{Warning: true}.Saying(
			advice.Of("the systemd generator of elastic-etcd has prevented %s from starting since the last "+
				"reload (%s): after correcting that, run `systemctl daemon-reload`", t.Name, why))}
	}
	return nil
}

// checkOwnFiles returns an error if the drop-in that elastic-etcd wrote for the last start requires a file that was
// deleted.
func checkOwnFiles(u generator.Unit) error {
	if !slices.Contains(u.DropIns, generator.DropInPath(generator.RuntimeDir, u.Name, generator.DropInName)) {
		return nil
	}
	for _, file := range []string{generator.RuntimeFile(u.Name, ".env"), etcdconf.FilesOf("", u.Name).Pointer} {
		if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) && slices.Contains(u.EnvironmentFiles, file) {
			return fmt.Errorf("systemd cannot start %s, because %s was deleted. The next start will fill it in if you create it again: "+
				"install -D -m 600 /dev/null %s", u.Name, file, format.ShellWord(file))
		}
	}
	return nil
}

// settingsFile is an environment file, with the variables of etcd and elastic-etcd that it sets.
type settingsFile struct {
	path string
	vars map[string]string
}

// settingsFiles returns the environment files of a unit that set variables of etcd or elastic-etcd, in systemd's order.
func settingsFiles(u generator.Unit) (all []settingsFile) {
	for _, pattern := range u.EnvironmentFiles {
		paths, _ := filepath.Glob(pattern) // a malformed pattern matches nothing
		for _, path := range paths {
			vars := generator.Unit{EnvironmentFiles: []string{path}}.Process().Environ
			maps.DeleteFunc(vars, func(name, _ string) bool {
				return !strings.HasPrefix(name, "ETCD_") && !strings.HasPrefix(name, environ.Prefix)
			})
			if len(vars) > 0 {
				all = append(all, settingsFile{path, vars})
			}
		}
	}

	return all
}

// skippedFiles returns the environment files that systemd did not load for a process of the unit.
//
// systemd loads a file either completely or not at all. A file therefore counts as skipped if one of its values is missing
// from the environment, and the environment has no value that only this file can have set. This way, a single edited line,
// or a wrapper that changes one variable, is not mistaken for a skipped file.
func skippedFiles(files []settingsFile, u generator.Unit, got environ.Vars) (paths []string) {
	for i, file := range files {
		var missing, loaded bool
		for name, value := range file.vars {
			sets := func(other settingsFile) bool { _, set := other.vars[name]; return set }
			agrees := func(other settingsFile) bool { return other.vars[name] == value }
			switch {
			case slices.Contains(u.Unset, name), slices.ContainsFunc(files[i+1:], sets):
			case got.Get(name) != value:
				missing = true
			case u.Environment[name] != value && !slices.ContainsFunc(files[:i], agrees):
				loaded = true
			}
		}
		if missing && !loaded {
			paths = append(paths, file.path)
		}
	}

	return paths
}

// checkDelivered refuses a start if the unit lacks the settings from the decision, although systemd was reloaded.
func (t *Target) checkDelivered(ctx context.Context, variables joiner.EtcdConfig) error {
	u, err := t.Manager.Unit(ctx, t.Name)
	if err != nil { // no evidence of harm
		return nil
	}

	if why := t.skippedRefusal(u); why != "" {
		return errNoSettings(errors.New(why))
	}

	if name := undeliveredVariable(variables, u.Process().Environ); name != "" {
		return errNoSettings(advice.Errorf("%s does not get %s from %s, "+
			"because another drop-in masks that file or has an empty Environment= or EnvironmentFile=. To find it, "+
			"run: `systemctl cat %s`", t.Name, name, t.DropIn, t.Name))
	}

	return nil
}

// ResumesAsLoaded reports whether the unit, as systemd has loaded it, starts etcd on the data of c, and with the
// settings that a member with data needs. It need not get c then.
func (st *Start) ResumesAsLoaded(ctx context.Context, c joiner.EtcdConfig) bool {
	if st.Manager == nil {
		return false
	}

	u, err := st.Manager.Unit(ctx, st.Name)
	d, undeliverable := st.Etcd.Deliver(c, st.Files)
	if err != nil || undeliverable != nil || undeliveredVariable(d.Variables, u.Process().Environ) != "" {
		return false
	}

	// The unit's own command may run an older etcd than the data needs, or read a file that lacks the decision.
	lacksCommand := d.Command != "" && !u.HasDropIn(generator.CommandName)
	lacksMerged := d.Merged != nil && !slices.Contains(u.EnvironmentFiles, st.Files.Pointer)
	dir, _ := etcdconf.OfUnit(u, "").WALDir(false)
	findsData := fspath.IsSameFile(dir, cmp.Or(c.WALDir, filepath.Join(c.DataDir, "member", "wal")))
	return findsData && !lacksCommand && !lacksMerged
}

// undeliveredVariable returns a variable from the decision that is missing in env, and without which etcd would bootstrap a
// cluster of its own, listen at another address, or run without TLS. A member that only resumes needs none of them.
func undeliveredVariable(variables joiner.EtcdConfig, env map[string]string) string {
	for _, s := range variables.Settings() {
		name := unitfile.Variable(s.Flag)
		matters := s.Flag == "initial-cluster" || strings.HasPrefix(s.Flag, "listen-") || strings.HasSuffix(s.Flag, "cert-file")
		if matters && env[name] == "" {
			return name
		}
	}
	return ""
}
