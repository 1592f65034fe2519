package cli

import (
	"cmp"
	"context"
	"runtime/debug"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/state/frequent"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

const (
	snapshotEveryUsage = "`interval` of frequent snapshots: from 10s, off, or auto, which saves a small database, " +
		"or the changes of a large one, every minute"
	snapshotBudgetUsage = "`size` that the frequent snapshots and their changes may have together (default: 4GB)"
)

// tickMemoryLimit is a soft limit, in bytes, for a tick, which is one run of snapshot save --frequent. Without it, the
// heap would grow to twice the size of an upload's buffers.
const tickMemoryLimit = 68 << 20

func (cmd *snapshotSaveCmd) frequentFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "frequent", Destination: &cmd.frequent, Usage: "save a frequent snapshot of this host's member, if one is due"},
		cmd.flags.string(&cmd.save.Every, "snapshot-every", "", snapshotEveryUsage),
		cmd.flags.string(&cmd.save.ChangesEvery, "snapshot-changes-every", "",
			"`interval` at which --snapshot-every=auto saves what has changed, up to 30m (default: 1m)"),
		cmd.flags.string(&cmd.save.Budget, "snapshot-budget", "", snapshotBudgetUsage),
	}
}

func (cmd *snapshotSaveCmd) runFrequent(ctx context.Context) error {
	save := &cmd.save
	save.Every = cmp.Or(save.Every, "auto")
	if err := save.CheckFrequent(); err != nil {
		return cmd.recordPause(err)
	}

	save.Program, save.MetricsDir = "", "" // they belong to the daily snapshots
	if err := cmd.prepare(); err != nil {
		return cmd.recordPause(err)
	}

	h, t, disconnect, err := cmd.hosts.connect(ctx, withoutWarnings(cmd.resolver.asObserver(true)))
	if err != nil {
		return cmd.recordPause(err)
	}
	defer disconnect()

	disk, err := h.ReadDisk()
	if !disk.Running {
		// The service's sandbox may hide the data directory, as below /home, which looks like a host without etcd.
		if hidden := t.CheckDataVisible(ctx, generator.OwnUnit(), h.Settings().Policy); hidden != nil {
			return cmd.recordPause(hidden)
		}
	}
	if err != nil {
		return cmd.recordPause(exit.NotNow(err))
	}

	local := frequent.LocalStateOf(h.Settings().HistoryDir)
	_, isOn := save.Schedule()
	if isOn && disk.Running {
		local.Create()
	}

	rights := rightsToReadAll().AlsoWriting(frequent.BacklogDir, h.Settings().KeyCopy().Dir, string(local))
	if writesLocally := isOn && disk.Running && !save.HasBucket(); writesLocally {
		if err := save.CheckDisk(ctx, t); err != nil {
			local.RecordPause(time.Now(), err)
			return err
		}
		rights = rights.AlsoWriting(save.Dir)
	}

	cmd.sandbox.bucket = save.Bucket
	if err := cmd.sandbox.confine(cmd.term.log, rights); err != nil {
		return err
	}
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(tickMemoryLimit))

	result, err := snapshots.Tick{Job: save, Settings: h.Settings(), Client: h.Client()}.Run(ctx, disk)
	if err != nil {
		return err
	}

	return cmd.term.Deliver("the result", output.Of(format.Printable(result.Text)+"\n", result))
}

// recordPause saves why the timer's service has failed before it could begin its work, so that status can say why the
// frequent snapshots have paused. It returns that cause.
func (cmd *snapshotSaveCmd) recordPause(cause error) error {
	if generator.OwnUnit() == snapshots.FrequentService { // a mistake on a command line pauses nothing
		local := frequent.LocalStateOf(cmd.in.options.HistoryDir)
		local.Create()
		local.RecordPause(time.Now(), cause)
	}
	return cause
}

// withoutWarnings keeps a timer from repeating what maintain and check-config report.
func withoutWarnings(resolve role) role {
	return func(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
		s, err := resolve(ctx, t)
		s.Warnings = nil
		s.IgnoredSecret.Warning = ""
		return s, err
	}
}
