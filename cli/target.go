package cli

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
	"github.com/sttts/elastic-etcd/joiner"
)

// target is the unit to configure.
type target struct {
	name     string
	unit     generator.Unit
	dropIn   string // path
	envFile  string // path; "" = the variables go into the drop-in
	forced   bool   // --env-file was given
	manager  *generator.Manager
	gates    bool   // this run is an ExecCondition= of the unit
	hostRoot string // where the configuration of the host is
	unasked  bool   // systemd did not say how the unit starts etcd
	reload   bool
	// patience is how long a reload may be retried.
	patience time.Duration
}

// applyOptions say where apply writes the configuration of a unit.
type applyOptions struct {
	Unit, RuntimeDir, EnvFile string
	Root                      string // write below this directory, and do not call systemd
	NoReload                  bool
}

// readTarget returns the unit that apply configures.
func readTarget(ctx context.Context, o applyOptions) (*target, error) {
	name, root := o.Unit, o.Root
	if err := generator.CheckUnit(name); err != nil {
		return nil, exit.Usagef("--unit: %w", err)
	}
	t := &target{
		name:    name,
		dropIn:  generator.DropInPath(filepath.Join(root, o.RuntimeDir), name, generator.DropInName),
		envFile: o.EnvFile, forced: o.EnvFile != "",
		reload: root == "" && !o.NoReload,
	}
	if t.envFile == "" {
		t.envFile = filepath.Join(root, "/run/elastic-etcd", name+".env")
	}
	if root != "" {
		return t, nil
	}
	if err := t.onlyRoots(); err != nil {
		return nil, err
	}
	if err := t.ask(ctx); err != nil && t.reload {
		if !generator.Booted() {
			err = errors.New("apply configures a unit of systemd, and systemd does not run this host: print the configuration instead (elastic-etcd -o flags), or write the drop-in below a directory (--root=DIR)")
		}
		return nil, exit.Unexpected(err)
	}
	return t, nil
}

// onlyRoots refuses paths where another user could place a link to a file of root.
func (t *target) onlyRoots() error {
	for _, path := range []string{t.dropIn, t.envFile} {
		err := boundedfile.OnlyRoot("/", path)
		if c := (*boundedfile.Changeable)(nil); errors.As(err, &c) {
			return exit.Refused(fmt.Errorf("write %s: %w: %s", path, c, c.Mend))
		}
	}
	return nil
}

// ask reads the unit before any change: without systemd, the membership stays as it is.
func (t *target) ask(ctx context.Context) (err error) {
	t.manager, err = generator.Connect(ctx)
	switch {
	case err != nil && !systemdRuns():
		return fmt.Errorf("no unit %s, because systemd does not run on this host: use elastic-etcd -o flags instead of apply, and other commands without --unit", t.name)
	case err != nil:
		return err
	}
	if t.unit, err = t.manager.Unit(ctx, t.name); err != nil {
		return err
	}
	if !t.unit.Loaded {
		return fmt.Errorf("there is no unit %s: give --unit=UNIT", t.name)
	}
	return nil
}

func (t *target) close() {
	if t.manager != nil {
		t.manager.Close()
	}
}

// ownEtcd uses the etcd that the unit starts, unless a flag names one. The etcd in PATH
// may be another.
func (t *target) ownEtcd(s settings) settings {
	if program := t.unit.Program(); !s.etcd.Given && s.etcd.Binary == "" && program != "" {
		s.etcd.Binary, s.etcd.Unit = program, t.name
	}
	s.policy.DropsV2 = s.policy.DropsV2 || t.unit.Setting("v2-deprecation", t.envFile) == dropsV2
	return s
}

// startsEtcd reports whether the unit starts an etcd right after this run. A container does
// not count: podman or a command of the unit replaces one that was left behind.
func (t *target) startsEtcd() bool {
	return t.gates && t.unit.Deciding && slices.Contains([]string{"etcd", "etcd2"}, filepath.Base(t.unit.Program()))
}

func (t *target) check(c joiner.EtcdConfig) error {
	if t.manager == nil {
		return nil
	}
	return t.unit.Check(c, t.envFile)
}

// namedTarget asks systemd about a unit. For "" it returns a target that sets nothing.
func namedTarget(ctx context.Context, name string) (*target, error) {
	if name == "" {
		return &target{}, nil
	}
	if err := generator.CheckUnit(name); err != nil {
		return nil, exit.Usagef("--unit: %w", err)
	}
	t := &target{name: name}
	if err := t.ask(ctx); err != nil {
		return nil, exit.Unexpected(err)
	}
	return t, nil
}

// configuredTarget returns the configured unit. Without systemd, the files say what the unit would
// set. A command that changes nothing does not need the unit either.
func configuredTarget(ctx context.Context, h *hostConfig) (*target, error) {
	t := &target{name: h.unit}
	if h.root == "" {
		if err := t.ask(ctx); err != nil && (h.named || h.changes && systemdRuns()) {
			t.close()
			return nil, exit.Unexpected(err)
		}
		t.unasked = t.manager == nil && systemdRuns()
	}
	if t.manager == nil {
		t.name = ""
	}
	t.unit = h.wired(t.unit)
	return t, nil
}
