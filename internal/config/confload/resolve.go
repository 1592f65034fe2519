package confload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Purpose says what the settings are for.
type Purpose int

const (
	// Start is for the run that decides how etcd starts, right before it does. Only this purpose waits for a missing
	// address and writes files: the settings refer to the host's certificates, so any that are due are renewed first.
	Start Purpose = iota
	// DryRun returns the settings of the next start to a command that does not start etcd.
	DryRun
	// Member is for a command that acts on this host's member while its etcd runs.
	Member
	// Observer is for a read-only command, which may run on any host that can reach the cluster.
	Observer
)

// starts reports whether the settings are those of a start, be it a real or a predicted one.
func (p Purpose) starts() bool { return p == Start || p == DryRun }

// Input is what a command knows before it reads anything about etcd.
type Input struct {
	Options settings.Options
	Env     environ.Vars
	Root    string          // the directory that contains /etc, or "" for /
	Unit    *etcdunit.Start // its Target is the zero value if etcd has no unit
	// Config is the host's configuration, for the cluster's settings. It is nil if the command does not use it.
	Config *conffile.Config
	// Installed has the files of the host, even if the command does not use them, or is nil. ResolveStart searches them
	// for mistyped lines.
	Installed *conffile.Config
	// UseBootstrapPermit applies the --new that setup has recorded for the unit, if any.
	UseBootstrapPermit bool
	// Provisional lets a DryRun continue without an address or a DNS record that may still come.
	Provisional bool
	// Log reports a wait for this host's disk or address. Only Start needs it.
	Log *logrus.Logger
}

// Resolve returns the settings. An explicit setting takes precedence over one from etcd's unit, which takes precedence
// over a derived one.
//
// Many values are derived from etcd's data, so a start first waits for the data's disk to be mounted.
func Resolve(ctx context.Context, in Input, purpose Purpose) (settings.Settings, error) {
	d := in.disks()
	findUnmounted := d.findUnmounted
	if purpose == Start {
		findUnmounted = d.await
	}

	unmounted := findUnmounted(ctx)
	cannotStart := purpose == Start && unmounted != nil
	if cannotStart { // nothing is written to the empty mount point
		purpose = DryRun
	}

	s, err := resolve(ctx, in, purpose)
	if err != nil && cannotStart { // the error may be an effect of the missing disk, and must not be final
		return s, exit.NotNow(fmt.Errorf("%s: %s", unmounted.Text(), unmounted.Hint()))
	}

	// etcd's default data directory depends on the member's name, which may only just have been derived.
	if d.dataDir != s.Policy.DataDir && unmounted == nil {
		d = in.disksOf(s.Policy.DataDir, s.Policy.WALDir)
		unmounted = d.findUnmounted(ctx)
	}

	s.Mounts = d.record
	s.Unmounted = unmounted
	if s.Policy.WhenEmpty {
		s.UnmountedSnapshots = in.Unit.Unmounted(ctx, s.Backup.Directory())
	}

	s.UnderSystemd = in.Unit.Manager != nil
	return in.withSnapshotTimer(ctx, s), err
}

// withSnapshotTimer finds out whether daily snapshots are on although their timer is not enabled. Package settings only
// looks for the link in timers.target.wants, but the timer also runs if another unit wants it, or if the operator has
// started it. Only systemd knows that.
func (in Input) withSnapshotTimer(ctx context.Context, s settings.Settings) settings.Settings {
	if in.Unit.Manager == nil || in.Root != "" || !s.Backup.TimerEnabled.IsZero() {
		return s
	}

	if timer, err := in.Unit.Manager.State(ctx, backup.Timer); err == nil && timer.Active == "active" {
		s.Backup.TimerEnabled = timer.ActiveSince
		s.Policy.Snapshots = s.Backup.BeforeRemoval().Dir != ""
	}
	return s
}

func resolve(ctx context.Context, in Input, purpose Purpose) (settings.Settings, error) {
	if purpose == Observer && in.deniedEtcdFile() {
		return withoutEtcdFile(in)
	}

	c, err := complete(ctx, in, purpose)
	if err != nil {
		return settings.Settings{}, err
	}

	var s settings.Settings
	switch purpose {
	case Member:
		return c.forMember()
	case Observer:
		s, err = c.forObserver()
	default:
		s, err = c.forStart()
	}

	if err != nil {
		return s, err
	}

	s, err = c.withPackages(ctx, s)
	return withUpgradedEtcd(s), err
}

// withUpgradedEtcd replaces an outdated --etcd-version. The flag describes the unit's etcd, and the operator may have
// upgraded that without changing the flag. So if the member has reported a newer version since the flag got its value,
// that version is used. This does not apply with the etcd packages, where the flag selects a version.
func withUpgradedEtcd(s settings.Settings) settings.Settings {
	configured := s.Etcd.Version
	describesUnit := s.Policy.Unit != "" && s.Etcd.Packages == nil && configured.Known()
	if !describesUnit {
		return s
	}

	ran, err := etcdapi.ParseRelease(s.LastRunningEtcd())
	isNewer := cmp.Or(ran.Major-configured.Major, ran.Minor-configured.Minor, ran.Patch-configured.Patch) > 0
	if err == nil && isNewer {
		s.Etcd.Version = ran
	}
	return s
}

// Options returns the options of this host's member before validation, including the values from its unit and the derived
// ones.
func Options(ctx context.Context, o settings.Options, unit *etcdunit.Start) (settings.Options, error) {
	c, err := complete(ctx, Input{Options: o, Unit: unit}, Member)
	return c.options, err
}

// complete runs the first three stages.
func complete(ctx context.Context, in Input, purpose Purpose) (completed, error) {
	f, err := read(ctx, in, purpose)
	if err != nil {
		return completed{}, err
	}
	self, err := f.derive()
	if err != nil {
		return completed{}, err
	}
	return f.completed(self, f.checkMigration(ctx, self)), nil
}

// deniedEtcdFile reports whether this user has no permission to read etcd's configuration file, while the flags are enough
// to query the cluster without it.
func (in Input) deniedEtcdFile() bool {
	o := in.Options
	return errors.Is(in.Unit.Etcd.ReadErr, fs.ErrPermission) && o.Given.Source && !o.Fleet.Given()
}

func withoutEtcdFile(in Input) (settings.Settings, error) {
	s, err := settings.ReadUnnamed(in.Options, in.Env, in.Root)
	s.Policy.Unit = in.Unit.Name
	s.Policy.DataDir = ""
	s.NoDataDir = in.Unit.Etcd.ReadErr.Error() + ": run this command with sudo"
	return s.ReadOnly(), err
}

// isReinstalledWithPackage reports whether a host that has no etcdbin.Record must still choose among the etcd packages.
// A reinstallation loses the record together with the data, and brings back the unit as it was first written. The
// cluster may have been upgraded since then, so the etcd in that unit may be too old to join it. This applies to a host
// without data whose unit starts one of the packages, or has a hook while a package is installed.
func (c completed) isReinstalledWithPackage(s settings.Settings, host etcdbin.Host) bool {
	startsPackage := s.Etcd.Unit != "" && strings.HasPrefix(s.Etcd.Binary, etcdbin.Dir+"/")
	mayNeedPackage := c.Config.HasHook() && len(host.Installed()) > 0
	return (startsPackage || mayNeedPackage) && !datadir.HasData(s.Policy.DataDir, s.Policy.WALDir)
}

// withPackages lets a start choose among the etcd packages, by setting s.Etcd.Packages. That needs a unit with an
// etcdbin.Record, or a reinstalled host, and a command in which etcd's program can be replaced. withPackages makes a
// first choice from local information only. The caller revises it each time it has queried the cluster.
func (c completed) withPackages(ctx context.Context, s settings.Settings) (settings.Settings, error) {
	if c.Unit.Name == "" || c.Unit.Manager == nil {
		return s, nil
	}

	host := etcdbin.Of(c.Root, c.Unit.Name)
	_, hasRecord := host.Read()
	if !hasRecord && !c.isReinstalledWithPackage(s, host) {
		return s, nil
	}

	if err := c.conf.CheckBinary(); err != nil {
		if host.InUse() && c.purpose.starts() {
			return s, exit.Refused(fmt.Errorf("%w; to run the unit's own etcd, remove %s", err, host.File))
		}
		return s, nil
	}

	p := &etcdbin.Packages{
		Host:             host,
		DataDir:          s.Policy.DataDir,
		Own:              etcdbin.Program{Source: s.Etcd},
		Binary:           s.EtcdBinary,
		RequestedVersion: s.Etcd.Version.Version,
	}
	s.Etcd.Packages = p
	// Choose replaces the binary and the version in s.Etcd by those of the chosen etcd.
	s.Etcd.Choose(ctx, joiner.Versions{HasData: datadir.HasData(s.Policy.DataDir, s.Policy.WALDir)}, joiner.Version{})
	return s, nil
}
