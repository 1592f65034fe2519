package setup

// A new host gets a priority for etcd, pre-vote and a daily snapshot. Later runs change these only for
// a flag. So a host keeps its choice, and one that an older elastic-etcd has set up stays as it is.

import (
	"cmp"
	"context"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

const snapshotTimer = "elastic-etcd-snapshot.timer"

// addUnlessSet adds a line to the file, unless a flag or any file of the configuration has the setting.
func (r *run) addUnlessSet(draft *conffile.Config, flag, value string) {
	if name := environ.OfFlag(flag); draft.Variables().Get(name) == "" {
		r.file.Variables = append(r.file.Variables, confwrite.Variable{Name: name, Value: value})
	}
}

// chooseDefaults makes the choices for a new host that the operator has left open.
func (r *run) chooseDefaults(ctx context.Context, s settings.Settings, t *etcdunit.Target, draft *conffile.Config) {
	r.DailySnapshot = cmp.Or(r.DailySnapshot, "yes")
	r.addUnlessSet(draft, "priority", "yes")
	// Pre-vote is the default from 3.5 on, so the line does no harm after an upgrade.
	etcd := etcdbin.Program{Source: s.Etcd}
	release, _ := etcd.Release(ctx) // the check of the draft reports an etcd that does not run
	if release.Version == (joiner.Version{Major: 3, Minor: 4}) && t.Etcd.Explicit("pre-vote") == "" {
		r.addUnlessSet(draft, "pre-vote", "yes")
	}
}

// scheduleSnapshots switches the timer on or off. Its state is the only record of the choice, so that
// systemctl can change it too.
func (r *run) scheduleSnapshots(ctx context.Context) error {
	if r.DailySnapshot == "" {
		return nil
	}
	state, err := r.systemd.State(ctx, snapshotTimer)
	if err != nil {
		return exit.Unexpected(err)
	}
	wanted, enabled, active := r.DailySnapshot == "yes", state.File == "enabled", state.Active == "active"
	switch {
	case wanted && state.Load != "loaded":
		r.warnf("%s is %s, so this host saves no snapshots: install the package of elastic-etcd, or run elastic-etcd snapshot save every day", snapshotTimer, state.Load)
	case wanted && (!enabled || !active):
		r.record(ScheduleSnapshots, r.snapshotDir)
		err = r.switchSnapshots(ctx, r.systemd.Enable, r.systemd.Restart)
	case !wanted && (enabled || active):
		r.record(Disable, snapshotTimer)
		err = r.switchSnapshots(ctx, r.systemd.Disable, r.systemd.StopAndWait)
	}
	if err != nil {
		return exit.Unexpected(err)
	}
	return nil
}

// switchSnapshots changes the timer for the next boot, and then for now.
func (r *run) switchSnapshots(ctx context.Context, atBoot func(context.Context, ...string) error, now func(context.Context, string) error) error {
	if r.DryRun {
		return nil
	}
	if err := atBoot(ctx, snapshotTimer); err != nil {
		return err
	}
	if err := r.systemd.Reload(ctx); err != nil {
		return err
	}
	return now(ctx, snapshotTimer)
}

// snapshotDirOf returns where the timer saves snapshots.
func snapshotDirOf(conf *conffile.Config) string {
	return cmp.Or(conf.Variables().Get(environ.OfFlag("snapshot-dir")), backup.DefaultDir)
}
