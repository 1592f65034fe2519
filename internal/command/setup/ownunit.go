package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// The user, the directories and the unit that setup creates on a host that runs our etcd packages
// (elastic-etcd-etcd-MINOR). The user and the directories are the same as on Debian, so that one manual covers both
// cases. The unit is in /etc and belongs to no package, so it survives the removal of elastic-etcd, and overrides the
// unit of a distribution's etcd that is installed later. It has no StateDirectory=, because systemd cannot run any command
// of the unit once that directory is a symbolic link to another disk.
const (
	ownUser     = "etcd"
	ownHome     = "/var/lib/etcd"
	ownDataDir  = ownHome + "/default"
	ownUnitFile = "/etc/systemd/system/" + generator.DefaultUnit

	ownUnitHeader = "# Written by elastic-etcd setup.\n"
	ownUnitText   = ownUnitHeader + `# elastic-etcd supplies etcd's settings, and replaces the binary with that of the right minor version.
[Unit]
Description=etcd
Documentation=https://etcd.io/docs man:elastic-etcd(7)
Wants=network-online.target
After=network-online.target

[Service]
Type=notify
User=` + ownUser + `
Environment=ETCD_NAME=%H ETCD_DATA_DIR=` + ownDataDir + `
ExecStart=PROGRAM
LimitNOFILE=65536
NoNewPrivileges=yes
Restart=on-failure
RestartSec=5s

[Install]
WantedBy=multi-user.target
`
)

func (r *run) packages() etcdbin.Host { return etcdbin.Of(r.root, r.unit) }

// extractMinorVersion moves an --etcd-version such as 3.6 from the flags to r.minorVersion, if the host has our etcd
// packages. A minor version matters only when a cluster is bootstrapped, and the configuration file accepts only full
// release numbers.
func (r *run) extractMinorVersion() {
	given := r.Flags["etcd-version"]
	minor, err := etcdbin.ParseMinor(given)
	if err == nil && minor.String() == given && len(r.packages().Installed()) > 0 {
		r.minorVersion = given
		delete(r.Flags, "etcd-version")
	}
}

// replacesEtcd reports whether a package is expected to replace the unit's own etcd, either because --etcd-version asks
// for that, or because the host takes the version of the cluster or the snapshot that it starts with. The checks of the
// configuration cannot see that, because they run before offerPackages.
func (r *run) replacesEtcd() bool {
	followsOthers := !r.New && len(r.packages().Installed()) > 0
	return r.minorVersion != "" || followsOthers
}

// requestedMinorVersion returns the minor version from --etcd-version, or zero if the flag does not specify one.
func (r *run) requestedMinorVersion() (joiner.Version, error) {
	given := cmp.Or(r.minorVersion, r.Flags["etcd-version"])
	if given == "" || given == "any" {
		return joiner.Version{}, nil
	}
	minor, err := etcdbin.ParseMinor(given)
	if err != nil {
		return minor, exit.Usagef("--etcd-version: %w", err)
	}
	return minor, nil
}

// programForUnit returns the etcd binary for a new unit, or an error that explains why setup cannot create a unit on
// this host.
func (r *run) programForUnit(ctx context.Context) (string, error) {
	installed := r.packages().Installed()
	switch {
	case r.unit != generator.DefaultUnit:
		return "", exit.Refused(fmt.Errorf("there is no unit %s: correct --unit, or omit it to use %s", r.unit, generator.DefaultUnit))
	case len(installed) == 0:
		return "", exit.Refused(fmt.Errorf("there is no unit %s, and no etcd in %s: "+
			"install the package %s or that of another minor version, or the distribution's etcd (apt install etcd-server, "+
			"or dnf install etcd), or pass --unit=UNIT",
			r.unit, etcdbin.Dir, etcdbin.PackageName(joiner.NewestVersion())))
	}

	running, err := r.systemd.RunningEtcds(ctx)
	if err != nil {
		return "", exit.Unexpected(err)
	}

	if len(running) > 0 {
		return "", exit.Refused(fmt.Errorf("there is no unit %s, and setup will not create one while %s runs an etcd: "+
			"stop that unit, or pass --unit=%s", r.unit, running[0], format.ShellWord(running[0])))
	}

	requested, err := r.requestedMinorVersion()
	if err != nil {
		return "", err
	}

	chosen, err := etcdbin.Choose(etcdbin.Facts{Record: etcdbin.Record{InUse: true}, Installed: installed, RequestedVersion: requested})
	if missing, is := errors.AsType[*etcdbin.MissingError](err); is {
		return "", exit.Refused(advice.Errorf("%w: %s", err, missing.Hint()))
	}

	return chosen.Etcd, err
}

// withOwnUnit creates a unit for etcd on a host that has none, and then runs the steps. If the steps fail before the
// configuration is written, it removes the unit again.
func (r *run) withOwnUnit(ctx context.Context) error {
	program, err := r.programForUnit(ctx)
	if err != nil {
		return err
	}

	lacksUser := !r.systemd.HasUser(ownUser)
	if lacksUser {
		r.report.recordChange(CreateUser, ownUser)
	}

	_, err = os.Lstat(r.path(ownHome))
	lacksHome := errors.Is(err, fs.ErrNotExist)
	if lacksHome {
		r.report.recordChange(CreateDir, ownHome)
	}

	r.report.recordChange(CreateUnit, ownUnitFile)
	r.report.recordChange(UsePackages, etcdbin.Dir)

	// Creating a user cannot be undone, so do a dry run first.
	trial := r.dryRunWith(program)
	if err := trial.runSteps(ctx); err != nil || r.DryRun {
		r.report = trial.report
		return err
	}

	if lacksUser {
		if err := r.systemd.AddUser(ctx, ownUser, ownHome); err != nil {
			return exit.Unexpected(err)
		}
	}

	if lacksHome {
		if err := r.systemd.MakeHome(ownUser, r.path(ownHome)); err != nil {
			return exit.WriteFailed(err)
		}
	}

	if err = r.writeOwnUnit(ctx, program); err == nil {
		err = r.runSteps(ctx)
	}

	if err != nil && !r.report.hasAction(Write) {
		if undoErr := r.removeOwnUnit(context.WithoutCancel(ctx)); undoErr != nil {
			return exit.Errorf("%w; also, the removal of %s did not complete: %w", err, ownUnitFile, undoErr)
		}
	}

	return err
}

func (r *run) writeOwnUnit(ctx context.Context, program string) error {
	if _, err := atomicfile.Write(r.path(ownUnitFile), []byte(strings.Replace(ownUnitText, "PROGRAM", program, 1)), 0o644); err != nil {
		return exit.WriteFailed(err)
	}
	if err := r.usePackages(); err != nil {
		return err
	}
	return r.systemd.Reload(ctx)
}

func (r *run) removeOwnUnit(ctx context.Context) error {
	if err := atomicfile.Remove(r.path(ownUnitFile)); err != nil {
		return err
	}
	return errors.Join(r.packages().Forget(), r.systemd.Reload(ctx))
}

func (r *run) usePackages() error {
	requested, err := r.requestedMinorVersion()
	if err != nil {
		return err
	}
	if err := r.packages().Use(requested); err != nil {
		return exit.WriteFailed(err)
	}
	return nil
}

// offerPackages records that an existing unit is allowed to run our etcd packages.
//
// A unit that an earlier run of setup created always runs them. If the host has lost its state directory, the record
// must be written again. Otherwise the unit would run the binary in its ExecStart=, which is merely the one that was
// the newest when the unit was written. Any other unit uses the packages only if its own etcd is too old for the
// cluster that it joins.
func (r *run) offerPackages(d data) error {
	text, _ := boundedfile.Read(r.path(ownUnitFile)) // most hosts have none
	isOwn := r.unit == generator.DefaultUnit && strings.HasPrefix(string(text), ownUnitHeader)
	record, recorded := r.packages().Read()
	requested, _ := etcdbin.ParseMinor(r.minorVersion) // zero for none
	requestsAnother := requested.Known() && requested != record.BootstrapWith && !d.isMember
	upToDate := recorded && !requestsAnother
	switch {
	case upToDate || r.plannedUnit != nil:
	case isOwn || record.InUse:
		r.report.recordChange(UsePackages, etcdbin.Dir)
		if !r.DryRun {
			return r.usePackages()
		}
	case (!d.isMember || r.choices.GetsDefaults) && len(r.packages().Installed()) > 0:
		r.report.recordChange(AllowPackages, etcdbin.Dir)
		if r.DryRun {
			return nil
		}
		if err := r.packages().Allow(requested); err != nil {
			return exit.WriteFailed(err)
		}
	}

	return nil
}

// dryRunWith returns a copy of the run that changes nothing, and that sees the new unit as if it had been written.
// That unit has no User=, because the user may not exist yet.
func (r *run) dryRunWith(program string) *run {
	name, _ := os.Hostname() // stands in for %H; the start of etcd validates the name
	unit := generator.Unit{
		Name:        r.unit,
		Loaded:      true,
		Command:     []string{program},
		Environment: map[string]string{"ETCD_NAME": name, "ETCD_DATA_DIR": r.path(ownDataDir)},
	}
	trial := *r
	trial.DryRun = true
	trial.systemd = withUnit{r.systemd, r.root, unit}
	trial.file.Variables = slices.Clone(r.file.Variables)
	trial.report.Changes = slices.Clone(r.report.Changes)
	trial.plannedUnit = &unit
	return &trial
}

// withUnit wraps systemd and pretends that one more unit exists. It is used only in dry runs.
type withUnit struct {
	systemd
	root string
	unit generator.Unit
}

func (u withUnit) State(ctx context.Context, unit string) (generator.State, error) {
	if unit == u.unit.Name {
		return generator.State{Load: "loaded", Active: "inactive", File: "disabled"}, nil
	}
	return u.systemd.State(ctx, unit)
}

func (u withUnit) Host(context.Context, string) (confwrite.Host, error) {
	return confwrite.Host{Root: u.root, Target: etcdunit.Of(u.unit), Program: confwrite.ThisProgram()}, nil
}
