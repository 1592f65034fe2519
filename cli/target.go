package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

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

func readTarget(ctx context.Context, c *cli.Command) (*target, error) {
	name, root := c.String("unit"), c.String("root")
	if err := generator.CheckUnit(name); err != nil {
		return nil, exit.Usagef("--unit: %w", err)
	}
	t := &target{
		name:    name,
		dropIn:  generator.DropInPath(filepath.Join(root, c.String("runtime-dir")), name, generator.DropInName),
		envFile: c.String("env-file"), forced: c.String("env-file") != "",
		reload: root == "" && !c.Bool("no-reload"),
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
	if program := t.unit.Program(); !s.etcd.told && s.etcd.binary == "" && program != "" {
		s.etcd.binary, s.etcd.unit = program, t.name
	}
	s.policy.DropsV2 = t.unit.Setting("v2-deprecation", t.envFile) == dropsV2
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

// runningTarget asks systemd only if --unit or the configuration of the host names the
// unit.
func (a *app) runningTarget(ctx context.Context, c *cli.Command) (*target, error) {
	if a.host != nil {
		return a.host.target(ctx)
	}
	name := c.String("unit")
	if name == "" {
		if c.Bool("no-block") {
			return nil, exit.Usagef("--no-block needs the unit that runs etcd: give --unit=UNIT")
		}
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

// unitDefaults reads flags, with what the unit sets for etcd as default.
type unitDefaults struct {
	*cli.Command
	target *target
}

// String returns a flag, or what the unit sets.
func (d unitDefaults) String(name string) string {
	if d.Command.IsSet(name) {
		return d.Command.String(name)
	}
	switch name {
	case "name":
		if value := d.target.unit.Setting(name, d.target.envFile); value != "" {
			return nameNow(value)
		}
	case "initial-advertise-peer-urls":
		if value := d.target.unit.Setting(name, d.target.envFile); value != "" {
			return value
		}
	case "data-dir", "wal-dir":
		if value := d.target.unit.Setting(name, d.target.envFile); value != "" {
			return d.target.unit.Path(value)
		}
	}
	return d.Command.String(name)
}

// nameNow replaces localhost by the name that the host has got since. systemd reads the name for
// ETCD_NAME=%H when it loads the unit, which may be before DHCP.
func nameNow(name string) string {
	host, err := os.Hostname()
	if err != nil || host == "" || !joiner.Loopback("http://"+name) {
		return name
	}
	return host
}

// IsSet reports whether the flag or the unit sets a value.
func (d unitDefaults) IsSet(name string) bool {
	return d.Command.IsSet(name) || name == "initial-advertise-peer-urls" && d.target.unit.Setting(name, d.target.envFile) != ""
}

// believe refuses settings of the unit that a user other than root may have written,
// unless a flag overrides them. They would make root write, and read keys, elsewhere.
func (d unitDefaults) believe() error {
	var names, files []string
	for _, name := range []string{"name", "initial-advertise-peer-urls", "data-dir", "wal-dir"} {
		if !d.Command.IsSet(name) {
			names = append(names, name)
		}
	}
	for _, name := range []string{"peer-trusted-ca-file", "peer-cert-file", "peer-key-file"} {
		if d.Command.String(name) == "" {
			files = append(files, name)
		}
	}
	if len(files) == 3 { // one flag replaces all three, see peerFiles
		names = append(names, files...)
	}
	set := d.target.unit.Distrusted(names, d.target.envFile)
	if len(set) == 0 {
		return nil
	}
	return exit.Refused(fmt.Errorf("etcd's --%s refused: a user other than root may have set it: %s, or give elastic-etcd -%s",
		strings.Join(set, ", --"), mended(d.target.unit.Strangers()), strings.Join(set, ", -")))

}
