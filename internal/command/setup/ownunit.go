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

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// What a host gets whose etcd is from the packages. The user and the directories are those of Debian,
// so that one manual serves both. The unit is below /etc and belongs to no package: it outlasts the
// removal of elastic-etcd, and hides the unit of an etcd that is installed later.
const (
	ownUser     = "etcd"
	ownHome     = "/var/lib/etcd"
	ownDataDir  = ownHome + "/default"
	ownUnitFile = "/etc/systemd/system/" + generator.DefaultUnit

	ownUnitHeader = "# Written by elastic-etcd setup.\n"
	ownUnitText   = ownUnitHeader + `# elastic-etcd gives etcd its settings, and replaces the program by the minor version that fits.
[Unit]
Description=etcd
Documentation=https://etcd.io/docs man:elastic-etcd(7)
Wants=network-online.target
After=network-online.target

[Service]
Type=notify
User=` + ownUser + `
StateDirectory=etcd
StateDirectoryMode=0700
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

// takeMinor takes a minor such as 3.6 out of the flags of a host with packages of etcd. It counts only
// for a new cluster, and the configuration takes only whole releases.
func (r *run) takeMinor() {
	given := r.Flags["etcd-version"]
	minor, err := etcdbin.ParseMinor(given)
	if err == nil && minor.String() == given && len(r.packages().Installed()) > 0 {
		r.minor = given
		delete(r.Flags, "etcd-version")
	}
}

// namedMinor returns the minor of --etcd-version, zero if it names none.
func (r *run) namedMinor() (joiner.Version, error) {
	given := cmp.Or(r.minor, r.Flags["etcd-version"])
	if given == "" || given == "any" {
		return joiner.Version{}, nil
	}
	minor, err := etcdbin.ParseMinor(given)
	if err != nil {
		return minor, exit.Usagef("--etcd-version: %w", err)
	}
	return minor, nil
}

// programForUnit returns the etcd of a new unit, or why this host gets no unit.
func (r *run) programForUnit(ctx context.Context) (string, error) {
	installed := r.packages().Installed()
	switch {
	case r.unit != generator.DefaultUnit:
		return "", exit.Refused(fmt.Errorf("there is no unit %s: correct --unit, or leave it out for %s", r.unit, generator.DefaultUnit))
	case len(installed) == 0:
		return "", exit.Refused(fmt.Errorf("there is no unit %s, and no etcd in %s: install the package %s or that of another minor version, or the distribution's etcd (apt install etcd-server, or dnf install etcd), or give --unit=UNIT",
			r.unit, etcdbin.Dir, etcdbin.PackageName(joiner.Version{Major: 3, Minor: 7})))
	}
	running, err := r.systemd.RunningEtcds(ctx)
	if err != nil {
		return "", exit.Unexpected(err)
	}
	if len(running) > 0 {
		return "", exit.Refused(fmt.Errorf("there is no unit %s, and setup makes none while %s runs an etcd: stop that, or give --unit=%s", r.unit, running[0], format.ShellWord(running[0])))
	}
	named, err := r.namedMinor()
	if err != nil {
		return "", err
	}
	chosen, err := etcdbin.Choose(etcdbin.Facts{Record: etcdbin.Record{InUse: true}, Installed: installed, Named: named})
	if missing, is := errors.AsType[*etcdbin.Missing](err); is {
		return "", exit.Refused(fmt.Errorf("%w: %s", err, missing.Hint()))
	}
	return chosen.Etcd, err
}

// withOwnUnit runs the steps on a host that has no unit for etcd, and makes one first. If they refuse,
// the unit is gone again.
func (r *run) withOwnUnit(ctx context.Context) error {
	program, err := r.programForUnit(ctx)
	if err != nil {
		return err
	}
	lacksUser := !r.systemd.HasUser(ownUser)
	if lacksUser {
		r.record(CreateUser, ownUser)
	}
	_, err = os.Lstat(r.path(ownHome))
	lacksHome := errors.Is(err, fs.ErrNotExist)
	if lacksHome {
		r.record(CreateDir, ownHome)
	}
	r.record(CreateUnit, ownUnitFile)
	r.record(UsePackages, etcdbin.Dir)

	// A user cannot be taken back, so a dry run comes first.
	trial := r.dryRunWith(program)
	if err := trial.steps(ctx); err != nil || r.DryRun {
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
		err = r.steps(ctx)
	}
	if err != nil && !r.report.did(Write) {
		if stuck := r.removeOwnUnit(context.WithoutCancel(ctx)); stuck != nil {
			return exit.With(exit.Code(err), fmt.Errorf("%w; %s may be left: %w", err, ownUnitFile, stuck))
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
	if err := os.Remove(r.path(ownUnitFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return errors.Join(r.packages().Forget(), r.systemd.Reload(ctx))
}

func (r *run) usePackages() error {
	named, err := r.namedMinor()
	if err != nil {
		return err
	}
	if err := r.packages().Use(named); err != nil {
		return exit.WriteFailed(err)
	}
	return nil
}

// offerPackages records that an existing unit may run the packages. The unit of an earlier run needs
// that again if the host has lost its state, because its program is only the newest of its time. Any
// other unit takes them only if its own etcd is too old for the cluster that it joins.
func (r *run) offerPackages(d data) error {
	text, _ := boundedfile.Read(r.path(ownUnitFile)) // most hosts have none
	isOwn := r.unit == generator.DefaultUnit && strings.HasPrefix(string(text), ownUnitHeader)
	record, recorded := r.packages().Read()
	named, _ := etcdbin.ParseMinor(r.minor) // zero for none
	namesAnother := named.Known() && named != record.Founds && !d.member
	switch {
	case (recorded && !namesAnother) || r.plannedUnit != nil:
	case isOwn || record.InUse:
		r.record(UsePackages, etcdbin.Dir)
		if !r.DryRun {
			return r.usePackages()
		}
	case !d.member && len(r.packages().Installed()) > 0:
		r.record(AllowPackages, etcdbin.Dir)
		if r.DryRun {
			return nil
		}
		if err := r.packages().Allow(named); err != nil {
			return exit.WriteFailed(err)
		}
	}
	return nil
}

// dryRunWith returns a copy of the run that changes nothing, and sees the unit as if it were written.
// That unit has no User=, because the user may not exist yet.
func (r *run) dryRunWith(program string) *run {
	name, _ := os.Hostname() // %H; the start checks the name
	unit := generator.Unit{
		Name: r.unit, Loaded: true, Command: []string{program},
		Environment: map[string]string{"ETCD_NAME": name, "ETCD_DATA_DIR": r.path(ownDataDir)},
	}
	trial := *r
	trial.DryRun, trial.systemd = true, withUnit{r.systemd, r.root, unit}
	trial.file.Variables, trial.report.Changes = slices.Clone(r.file.Variables), slices.Clone(r.report.Changes)
	unit.Wired = true // once the draft is installed
	trial.plannedUnit = &unit
	return &trial
}

// withUnit is a systemd that has one more unit. It serves only a dry run.
type withUnit struct {
	systemd
	root string
	unit generator.Unit
}

func (s withUnit) State(ctx context.Context, unit string) (generator.State, error) {
	if unit == s.unit.Name {
		return generator.State{Load: "loaded", Active: "inactive", File: "disabled"}, nil
	}
	return s.systemd.State(ctx, unit)
}

func (s withUnit) Host(context.Context, string) (confwrite.Host, error) {
	return confwrite.Host{Root: s.root, Target: etcdunit.Of(s.unit)}, nil
}
