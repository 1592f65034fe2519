package etcdunit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// Target is the systemd unit that runs etcd on this host. The zero value stands for no unit, and
// sets nothing.
type Target struct {
	Name    string // empty if there is no unit
	Unit    generator.Unit
	Wiring  Wiring
	Manager Manager // nil without a connection to systemd

	DropIn  string         // the path of the drop-in
	EnvFile string         // the path of the environment file, for when a drop-in is not enough
	Files   etcdconf.Files // for an etcd with a configuration file, or with a proxy

	IsGate   bool   // see ApplyOptions
	HostRoot string // the root directory of the host's configuration

	CertsDir    membercerts.Dir // "" if the certificates are next to the data directory
	QueryFailed bool            // systemd runs, but could not be asked about the unit

	// Proposed replaces the cluster's settings in a prediction of the next start, unless it is nil.
	Proposed clusterconf.Values

	// What the unit sets for etcd: see Start. last is nil if etcd neither runs nor has a decision since the boot.
	last *etcdconf.Config
	next etcdconf.Config

	loaded       generator.Unit  // as systemd reported it, without the files that Configured adds
	runsInUnit   bool            // see DecidesStart
	oneshot      *generator.Unit // see FindOneshot
	needsReload  bool
	envFileGiven bool // --env-file was given
	reload       bool // reload systemd after writing the drop-in
}

// ApplyOptions say where the apply command writes the configuration of a unit.
type ApplyOptions struct {
	Unit, RuntimeDir, EnvFile string
	Root                      string // write below this directory, and do not call systemd
	NoReload                  bool
	IsGate                    bool // apply has --gate, which is for an ExecCondition= of the unit
	IsBackstop                bool // the backstop decides, because no earlier command has
}

// ForApply returns the unit that the apply command configures.
func ForApply(ctx context.Context, o ApplyOptions) (*Target, error) {
	name := o.Unit
	root := o.Root
	if err := generator.CheckUnit(name); err != nil {
		return nil, exit.Usagef("--unit: %w", err)
	}

	t := &Target{
		Name:         name,
		DropIn:       generator.DropInPath(filepath.Join(root, o.RuntimeDir), name, generator.DropInName),
		EnvFile:      o.EnvFile,
		IsGate:       o.IsGate,
		envFileGiven: o.EnvFile != "",
		CertsDir:     certsDirOf(root, name),
		Files:        etcdconf.FilesOf(root, name),
		reload:       root == "" && !o.NoReload,
	}
	t.EnvFile = cmp.Or(t.EnvFile, filepath.Join(root, generator.RuntimeFile(name, ".env")))
	if root != "" {
		return t, nil
	}

	if err := t.checkOwnedByRoot(); err != nil {
		return nil, err
	}

	if err := t.load(ctx); err != nil && t.reload {
		if !generator.Booted() {
			err = errors.New("apply configures a systemd unit, but this host was not booted with systemd: " +
				"print the configuration instead (elastic-etcd -o flags), or write the drop-in below a directory (--root=DIR)")
		}
		return nil, exit.Unexpected(err)
	}

	t.FindOwnPlace()
	if o.IsBackstop {
		t.Wiring = ByBackstop
	}
	return t, nil
}

// Named returns the unit with this name, as systemd reports it. For "" it returns the zero Target.
func Named(ctx context.Context, name string) (*Target, error) {
	if name == "" {
		return &Target{}, nil
	}
	if err := generator.CheckUnit(name); err != nil {
		return nil, exit.Usagef("--unit: %w", err)
	}

	t := &Target{Name: name, CertsDir: certsDirOf("", name)}
	if err := t.load(ctx); err != nil {
		return nil, exit.Unexpected(err)
	}
	return t, nil
}

// Configured returns the unit that the host's configuration names. If systemd cannot be asked, etcd's settings are
// taken from the configuration files instead. The failure is only returned as an error if the unit was named
// explicitly, or if systemd runs and the command changes something.
func Configured(ctx context.Context, conf *conffile.Config) (*Target, error) {
	t := &Target{CertsDir: certsDirOf(conf.Root, conf.Unit), Name: conf.Unit, EnvFile: conf.Variables().Get(environ.OfFlag("env-file"))}
	if conf.Root == "" {
		err := t.load(ctx)
		changesRunningSystem := conf.ForChange && systemdRuns()
		needsUnit := conf.UnitGiven || changesRunningSystem
		if err != nil && needsUnit {
			t.Close()
			return nil, exit.Unexpected(err)
		}
		t.QueryFailed = t.Manager == nil && systemdRuns()
	}

	if t.Manager == nil {
		t.Name = ""
	}

	t.useConfig(conf)
	return t, nil
}

// Of returns the target for a unit that has been read already.
func Of(u generator.Unit) *Target {
	t := &Target{Name: u.Name}
	t.use(u)
	return t
}

// load connects to systemd and reads the unit. This happens before any change to the cluster, so
// that the membership stays as it is if systemd cannot be reached.
func (t *Target) load(ctx context.Context) (err error) {
	err = t.connect(ctx)
	switch {
	case err != nil && !systemdRuns():
		return fmt.Errorf("cannot read the unit %s, because systemd does not run on this host: "+
			"use elastic-etcd -o flags instead of apply, and run other commands without --unit", t.Name)
	case err != nil:
		return err
	}

	return t.readUnit(ctx)
}

// ErrSwitchedOff means that etcd's unit does not run, and cannot be started.
var ErrSwitchedOff = errors.New("is masked and stopped")

// readUnit asks systemd for the unit.
func (t *Target) readUnit(ctx context.Context) error {
	unit, err := t.Manager.Unit(ctx, t.Name)
	if err != nil {
		return err
	}

	t.loaded = unit
	t.use(unit)
	switch {
	case t.Unit.Masked && !t.Unit.Up:
		return advice.Errorf("%s %w: run `systemctl unmask %s`, which does not start it", t.Name, ErrSwitchedOff, t.Name)
	case t.Unit.Masked:
		return advice.Errorf("%s is masked: run `systemctl unmask %s`", t.Name, t.Name)
	case !t.Unit.Loaded:
		return fmt.Errorf("there is no unit %s: give --unit=UNIT", t.Name)
	}
	return nil
}

// checkOwnedByRoot rejects output paths where another user could plant a link, and so make root
// overwrite a file.
func (t *Target) checkOwnedByRoot() error {
	for _, path := range []string{t.DropIn, t.EnvFile} {
		err := boundedfile.OnlyRoot("/", path)
		if c, ok := errors.AsType[*boundedfile.Changeable](err); ok {
			return exit.Refused(fmt.Errorf("write %s: %w: %s", path, c, c.Mend))
		}
	}
	return nil
}

// Close closes the connection to systemd, if there is one.
func (t *Target) Close() {
	if t.Manager != nil {
		t.Manager.Close()
	}
}

// CheckStart returns an error if the unit must not start etcd with these settings.
func (t *Target) CheckStart(etcd etcdconf.Config) error {
	if t.Manager == nil {
		return etcd.Check()
	}
	return errors.Join(t.Unit.CheckComments(t.ownEnvFile()), etcd.Check())
}

// certsDirOf returns the directory for the certificates of a unit, below a root directory.
func certsDirOf(root, unit string) membercerts.Dir {
	return membercerts.Dir(statedir.CertsDir(root, unit))
}

// OfFile returns the target for an etcd without a unit. Its settings come from the configuration file at path. If path is
// "", it has none.
func OfFile(path string) *Target {
	if path == "" {
		return &Target{}
	}
	return &Target{next: etcdconf.OfFile(path)}
}

// UseFile handles --config-file when a unit is given too. The unit itself determines whether its etcd has a configuration
// file.
func (t *Target) UseFile(path string) error {
	switch {
	case path == "" || filepath.Clean(path) == filepath.Clean(t.Current().Etcd.File):
		return nil
	case t.Manager == nil && t.DropIn == "": // only the configuration of the host is known
		t.next = etcdconf.OfFile(path)
		return nil
	}
	return exit.Usagef("%s does not start etcd with the file %q: remove --config-file, or set ETCD_CONFIG_FILE for the unit", t.Name, path).About("config-file")
}

// WithProposal returns the unit as it would be if the cluster had these settings. The result shares the connection of t.
func (t *Target) WithProposal(values clusterconf.Values) *Target {
	next := *t
	next.Proposed = values
	return &next
}

// Reread returns the unit as systemd reports it now. The result shares the connection of t.
func (t *Target) Reread(ctx context.Context) (*Target, error) {
	u, err := t.Manager.Unit(ctx, t.Name)
	if err != nil {
		return nil, err
	}
	now := *t
	now.use(u)
	return &now, nil
}

// Manager is the part of generator.Manager that the users of a Target need. Tests substitute their own.
type Manager interface {
	Unit(ctx context.Context, name string) (generator.Unit, error)
	UnitOf(ctx context.Context, pid int) (*generator.Unit, error)
	State(ctx context.Context, unit string) (generator.State, error)
	Dependents(ctx context.Context, unit string) (generator.Dependents, error)
	Unmounted(ctx context.Context, dir string) (string, error)
	DefaultEnvironment() (map[string]string, error)
	Version() int
	Reload(ctx context.Context) error
	Start(ctx context.Context, unit string) error
	RequestStart(ctx context.Context, unit string) error
	StartBeside(ctx context.Context, b generator.Beside) error
	StartShutdownUnits(ctx context.Context) error
	Restart(ctx context.Context, unit string) error
	Stop(ctx context.Context, unit string) error
	StopAndWait(ctx context.Context, unit string) error
	Enable(ctx context.Context, units ...string) error
	Disable(ctx context.Context, units ...string) error
	EditSecret(ctx context.Context, instance string) error
	Close()
}

// connect connects t to systemd. The connection is closed when ctx is done.
func (t *Target) connect(ctx context.Context) error {
	m, err := generator.Connect(ctx)
	if err == nil {
		t.Manager = m
	}
	return err
}

// Reconnect returns a copy of t with a new connection to systemd, which lasts until ctx is done. The caller must close it.
func (t *Target) Reconnect(ctx context.Context) (*Target, error) {
	own := *t
	if _, connected := t.Manager.(*generator.Manager); !connected {
		return &own, nil
	}
	err := own.connect(ctx)
	return &own, err
}
