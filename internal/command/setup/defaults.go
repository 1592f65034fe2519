package setup

// By default, a new host runs etcd with a raised priority and with pre-vote, and saves snapshots. Later runs of
// setup change these settings only if a flag asks for it. That way a host keeps what its operator chose.

import (
	"cmp"
	"context"
	"os"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

const snapshotTimer = "elastic-etcd-snapshot.timer"

// addUnlessSet adds a setting to the file, unless a flag or any configuration file already sets it.
func (r *run) addUnlessSet(draft *conffile.Config, flag, value string) {
	if name := environ.OfFlag(flag); draft.Variables().Get(name) == "" {
		r.file.Variables = append(r.file.Variables, confwrite.Variable{Name: name, Value: value})
	}
}

// takesOverTimers reports whether detach has disabled the timers of this host, or a hook has started them. In both
// cases they are not enabled, but that was not the operator's choice, so setup may enable them.
func (r *run) takesOverTimers() bool {
	_, err := os.Lstat(r.path(confwrite.Path + ".detached"))
	return err == nil || hookstate.ReadOwner(r.root).Scope == hookstate.All
}

// takeTimersFromHook keeps a hook from starting a timer that setup or the operator switches off.
func (r *run) takeTimersFromHook() error {
	if r.DryRun || hookstate.ReadOwner(r.root).Unit != r.unit {
		return nil
	}
	return hookstate.Owner{Unit: r.unit, Scope: hookstate.Enabled}.Save(r.root)
}

// chooseDefaults applies the defaults for a new host to the settings that the operator has not specified.
func (r *run) chooseDefaults(ctx context.Context, s settings.Settings, t *etcdunit.Target, draft *conffile.Config) {
	r.DailySnapshot = cmp.Or(r.DailySnapshot, "yes")
	// An operator who declines the daily snapshot does not expect frequent ones either.
	if r.DailySnapshot == "yes" {
		r.addUnlessSet(draft, "snapshot-every", conffile.SetupSnapshotEvery)
	}
	r.addUnlessSet(draft, "priority", "yes")
	// Pre-vote is the default from 3.5 on, so the setting does no harm after an upgrade.
	etcd := etcdbin.Program{Source: s.Etcd}
	release, _ := etcd.Release(ctx) // if etcd cannot be run, the validation of the draft reports that
	if release.Version == (joiner.Version{Major: 3, Minor: 4}) && t.LastOrNext().Etcd.ExplicitValue("pre-vote") == "" {
		r.addUnlessSet(draft, "pre-vote", "yes")
	}
}

// scheduleSnapshots enables or disables the snapshot timer. The choice is stored only in the state of the timer, so
// that the operator can also change it with systemctl.
func (u units) scheduleSnapshots(ctx context.Context, daily, dir string) error {
	if daily == "" {
		return nil
	}

	state, err := u.systemd.State(ctx, snapshotTimer)
	if err != nil {
		return exit.Unexpected(err)
	}

	wanted := daily == "yes"
	enabled := state.File == "enabled"
	active := state.Active == "active"
	fullyOn := enabled && active
	fullyOff := !enabled && !active
	switch {
	case wanted && state.Load != "loaded":
		u.report.warnf("%s is %s, so this host saves no snapshots: %s",
			snapshotTimer, state.LoadText(), u.host.UnitRemedy(snapshotTimer, state))
	case wanted && !fullyOn:
		u.report.recordChange(ScheduleSnapshots, dir)
		err = u.switchTimer(ctx, snapshotTimer, u.systemd.Enable, u.systemd.Restart)
	case !wanted && !fullyOff:
		u.report.recordChange(Disable, snapshotTimer)
		err = u.switchTimer(ctx, snapshotTimer, u.systemd.Disable, u.systemd.StopAndWait)
	}

	if err != nil {
		return exit.Unexpected(err)
	}

	return nil
}

// switchTimer first enables or disables a timer for future boots, and then starts or stops it.
func (u units) switchTimer(ctx context.Context, name string, atBoot func(context.Context, ...string) error, now func(context.Context, string) error) error {
	if u.dryRun {
		return nil
	}
	if err := atBoot(ctx, name); err != nil {
		return err
	}
	if err := u.systemd.Reload(ctx); err != nil {
		return err
	}
	return now(ctx, name)
}

// snapshotDirOf returns where the timer saves snapshots.
func snapshotDirOf(conf *conffile.Config) string {
	return backup.ReadConfig(conf.Variables()).Directory()
}

// savesFrequently reports whether frequent snapshots are on. The draft lacks what chooseDefaults has added to the file.
func (r *run) savesFrequently(draft *conffile.Config) bool {
	config := backup.ReadConfig(draft.Variables())
	for _, v := range r.file.Variables {
		if v.Name == environ.OfFlag("snapshot-every") {
			config.Every = cmp.Or(config.Every, v.Value)
		}
	}

	_, isOn := config.Schedule()
	return isOn
}

// describeUploads says how the daily snapshots get off the host.
func describeUploads(vars environ.Vars) string {
	to := backup.ReadConfig(vars)
	switch at, _ := to.Location(); { // checkUpload reports the error
	case at != nil:
		return "Each snapshot is encrypted, and uploaded to the bucket " + at.Bucket + "."
	case to.Program != "":
		return "Each snapshot is passed to " + to.Program + "."
	}
	return `Copy the snapshots off this host: see "Back up" in the manual.`
}
