// Package target is the systemd unit that runs etcd: what it sets, whether root can trust that, and
// how a decision reaches it.
package target

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/hostconf"
	"github.com/sttts/elastic-etcd/joiner"
)

// Target is the unit to configure.
type Target struct {
	Name        string
	Unit        generator.Unit
	DropIn      string // path
	EnvFile     string // path; "" = the variables go into the drop-in
	forced      bool   // --env-file was given
	Manager     *generator.Manager
	Gates       bool   // this run is an ExecCondition= of the unit
	HostRoot    string // where the configuration of the host is
	unitUnknown bool   // systemd did not say how the unit starts etcd
	reload      bool
	// Patience is how long a reload may be retried.
	Patience time.Duration
}

// applyOptions say where apply writes the configuration of a unit.
type ApplyOptions struct {
	Unit, RuntimeDir, EnvFile string
	Root                      string // write below this directory, and do not call systemd
	NoReload                  bool
}

// ForApply returns the unit that apply configures.
func ForApply(ctx context.Context, o ApplyOptions) (*Target, error) {
	name, root := o.Unit, o.Root
	if err := generator.CheckUnit(name); err != nil {
		return nil, exit.Usagef("--unit: %w", err)
	}
	t := &Target{
		Name:    name,
		DropIn:  generator.DropInPath(filepath.Join(root, o.RuntimeDir), name, generator.DropInName),
		EnvFile: o.EnvFile, forced: o.EnvFile != "",
		reload: root == "" && !o.NoReload,
	}
	if t.EnvFile == "" {
		t.EnvFile = filepath.Join(root, "/run/elastic-etcd", name+".env")
	}
	if root != "" {
		return t, nil
	}
	if err := t.checkOwnedByRoot(); err != nil {
		return nil, err
	}
	if err := t.load(ctx); err != nil && t.reload {
		if !generator.Booted() {
			err = errors.New("apply configures a unit of systemd, and systemd does not run this host: print the configuration instead (elastic-etcd -o flags), or write the drop-in below a directory (--root=DIR)")
		}
		return nil, exit.Unexpected(err)
	}
	return t, nil
}

// checkOwnedByRoot refuses paths where another user could place a link to a file of root.
func (t *Target) checkOwnedByRoot() error {
	for _, path := range []string{t.DropIn, t.EnvFile} {
		err := boundedfile.OnlyRoot("/", path)
		if c := (*boundedfile.Changeable)(nil); errors.As(err, &c) {
			return exit.Refused(fmt.Errorf("write %s: %w: %s", path, c, c.Mend))
		}
	}
	return nil
}

// load reads the unit before any change: without systemd, the membership stays as it is.
func (t *Target) load(ctx context.Context) (err error) {
	t.Manager, err = generator.Connect(ctx)
	switch {
	case err != nil && !systemdRuns():
		return fmt.Errorf("no unit %s, because systemd does not run on this host: use elastic-etcd -o flags instead of apply, and other commands without --unit", t.Name)
	case err != nil:
		return err
	}
	if t.Unit, err = t.Manager.Unit(ctx, t.Name); err != nil {
		return err
	}
	if !t.Unit.Loaded {
		return fmt.Errorf("there is no unit %s: give --unit=UNIT", t.Name)
	}
	return nil
}

func (t *Target) Close() {
	if t.Manager != nil {
		t.Manager.Close()
	}
}

// StartsEtcd reports whether the unit starts an etcd right after this run. A container does
// not count: podman or a command of the unit replaces one that was left behind.
func (t *Target) StartsEtcd() bool {
	return t.Gates && t.Unit.Deciding && slices.Contains([]string{"etcd", "etcd2"}, filepath.Base(t.Unit.Program()))
}

func (t *Target) check(c joiner.EtcdConfig) error {
	if t.Manager == nil {
		return nil
	}
	return t.Unit.Check(c, t.EnvFile)
}

// Named asks systemd about a unit. For "" it returns a target that sets nothing.
func Named(ctx context.Context, name string) (*Target, error) {
	if name == "" {
		return &Target{}, nil
	}
	if err := generator.CheckUnit(name); err != nil {
		return nil, exit.Usagef("--unit: %w", err)
	}
	t := &Target{Name: name}
	if err := t.load(ctx); err != nil {
		return nil, exit.Unexpected(err)
	}
	return t, nil
}

// Configured returns the configured unit. Without systemd, the files say what the unit would
// set. A command that changes nothing does not need the unit either.
func Configured(ctx context.Context, h *hostconf.Config) (*Target, error) {
	t := &Target{Name: h.Unit}
	if h.Root == "" {
		if err := t.load(ctx); err != nil && (h.UnitGiven || h.ForChange && systemdRuns()) {
			t.Close()
			return nil, exit.Unexpected(err)
		}
		t.unitUnknown = t.Manager == nil && systemdRuns()
	}
	if t.Manager == nil {
		t.Name = ""
	}
	t.Unit = h.AddTo(t.Unit)
	return t, nil
}
