package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/state/healing"
	"github.com/sttts/elastic-etcd/internal/sys/mounts"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// ReadAhead reads the data directory before the timeout starts, because --timeout is meant for waiting, not for
// reading gigabytes. The Host caches the result, and the first Observe reuses it if the etcd version is unchanged.
// Errors are left for Observe to report.
func (h *Host) ReadAhead(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, h.settings.Timeout)
	defer cancel()
	h.disk.Etcd = h.etcdVersion(ctx).Version
	_, _ = h.ReadDisk()
}

// ReadDisk reads the data directory. If neither a name nor --data-dir is set, there is none to read.
func (h *Host) ReadDisk() (joiner.Disk, error) {
	if h.settings.Policy.DataDir == "" {
		return joiner.Disk{State: joiner.DiskFresh, Unread: h.settings.NoDataDir}, nil
	}

	if u := unmountedDisk(h.settings.Unmounted, h.options.Starts); u != nil {
		return joiner.Disk{State: joiner.DiskFresh, Unmounted: u}, nil
	}

	h.disk.NeedsClientURLs = NeedsClientURLs(h.Settings())
	d, err := h.disk.Read(h.settings.Policy.DataDir, h.settings.Policy.WALDir)
	if errors.Is(err, fs.ErrPermission) && os.Geteuid() != 0 {
		err = fmt.Errorf("%w: run this command with sudo", err)
		if h.settings.SkipsDeniedData {
			return joiner.Disk{State: joiner.DiskFresh, Unread: err.Error()}, nil
		}
	}

	d.Moved = h.settings.LastStart.Moved
	d.LongerLog = h.settings.LastStart.LongerLog
	return d, err
}

// writeBootstrapRecord records in the data directory that this host is about to become an initial member.
//
// That bootstrap record is the host's proof that its etcd has never run. Without it, an empty data directory may as
// well be a lost disk.
func (w *World) writeBootstrapRecord(plan joiner.Plan) error {
	h := w.host
	r := w.seen.RecordAfter(plan)
	r.WALMarker = w.seen.EtcdVersion.Major >= 3 // etcd 2 would mistake a marker file in the WAL directory for a WAL
	if w.seen.Disk.Unused {
		// etcd has failed between creating its WAL and writing the first entry, and would not bootstrap on that WAL.
		if err := datadir.SetAsideEmptyWAL(h.settings.Policy.DataDir, h.settings.Policy.WALDir); err != nil {
			return recordWriteError(err)
		}
	}

	return recordWriteError(h.writeRecord(r))
}

func (h *Host) writeRecord(r joiner.BootstrapRecord) error {
	return h.settings.Next.Owner().WriteRecord(h.settings.Policy.DataDir, h.settings.Policy.WALDir, r)
}

// WriteFreshStartPermit puts the permit of a fresh start into the bootstrap record of a host without data.
func (h *Host) WriteFreshStartPermit() error {
	d, err := h.ReadDisk()
	if err != nil {
		return err
	}
	return h.writeRecord(d.WithFreshStart())
}

// archiveUnformed moves the data of a bootstrap aside that has to begin again, and keeps its permit.
func (h *Host) archiveUnformed(d joiner.Disk) error {
	paths, err := datadir.ArchiveUnformed(h.settings.Policy.DataDir, h.settings.Policy.WALDir, time.Now())
	for _, path := range paths {
		h.Log().Infof("archived the data of the abandoned bootstrap as %s", path)
	}

	if err == nil && d.PermitsFreshStart() {
		return recordWriteError(h.WriteFreshStartPermit())
	}
	return refuseUnlessTemporary(err, "move the old archives or the data itself elsewhere")
}

// Archive moves this host's etcd data aside, and logs where to. It deletes nothing.
func (h *Host) Archive(ctx context.Context, plan joiner.Plan, o joiner.Observation) error {
	if plan.Reason == joiner.BootstrapAbandoned {
		return h.archiveUnformed(o.Disk)
	}

	whose := "this host"
	if plan.Reason == joiner.DataRemoved {
		whose = "the removed member"
	}

	if err := h.recordPeersToRejoin(plan.Cluster, o); err != nil {
		return err
	}
	if err := h.recordRun(plan, o); err != nil {
		return recordWriteError(err)
	}

	paths, err := datadir.Archive(h.settings.Policy.DataDir, h.settings.Policy.WALDir, time.Now())
	for _, path := range paths {
		h.Log().Infof("archived the data of %s as %s", whose, path)
	}

	if err == nil && plan.Reason == joiner.SelfRepair {
		event := healing.Event{Kind: healing.Repaired, Cause: o.Disk.CauseOfSelfRepair(), Archive: format.List(paths)}
		h.RecordHealing(ctx, plan.Cluster, event)
	}
	return refuseUnlessTemporary(err, "move the old archives or the data itself elsewhere")
}

// recordRun keeps the host from bootstrapping a new cluster once its data is archived.
func (h *Host) recordRun(plan joiner.Plan, o joiner.Observation) error {
	dir := h.settings.Policy.DataDir
	switch {
	case plan.IsRepair():
		repair := joiner.RepairRecord{Time: time.Now().UTC(), IsUnasked: plan.Reason == joiner.SelfRepair}
		if last := o.Disk.Record; !repair.IsUnasked && last != nil && last.Repair != nil {
			repair = *last.Repair // an operator's repair does not end the joiner.SelfRepairPause
		}
		return datadir.RecordRepair(dir, o.Discovery.Token, o.Disk.MemberID, repair)
	case plan.RecordRun:
		return datadir.RecordRun(dir, o.Discovery.Token, o.Disk.MemberID)
	}
	return nil
}

// refuseUnlessTemporary turns an error from the data directory into a refusal, unless it may go away by
// itself, as a full disk may. The last arguments name the flags that the hint mentions.
func refuseUnlessTemporary(err error, hint string, flags ...string) error {
	if err == nil || datadir.Passing(err) {
		return err
	}
	return &joiner.Refusal{Err: err, Hint: hint, HintFlags: strings.Join(flags, " ")}
}

// readRefusal returns the refusal for a data directory that cannot be read.
func readRefusal(err error) *joiner.Refusal {
	if errors.Is(err, datadir.ErrLink) {
		return &joiner.Refusal{Err: err, Hint: "remove the link, or make root its owner: chown -h root LINK"}
	}
	return &joiner.Refusal{Err: err, Hint: "make the path readable and a directory, or pass a different --data-dir", HintFlags: "data-dir"}
}

// recordWriteError is refuseUnlessTemporary with the hint for a record that could not be written to the data directory.
// It returns nil if err is nil.
func recordWriteError(err error) error {
	if errors.Is(err, datadir.ErrLink) {
		return refuseUnlessTemporary(err, "put the whole data directory on that disk "+
			"(with --data-dir, or with a link in place of the data directory), or only the WAL (with --wal-dir)", "data-dir", "wal-dir")
	}
	return refuseUnlessTemporary(err, "make the data directory writable for this user, or pass a different --data-dir", "data-dir")
}

// MakeDirs creates the data and WAL directories, because etcd's user may not have permission to create them.
func MakeDirs(s settings.Settings) error {
	return recordWriteError(s.Next.Owner().MakeDirs(s.Policy.DataDir, s.Policy.WALDir))
}

// unmountedDisk returns the disk that should hold the data but is not mounted, or nil. During a start of etcd, the disk
// counts as unmounted even if it appears later, because the settings were already derived without the data. Other
// commands, such as status --watch, notice when the disk appears.
func unmountedDisk(u *joiner.Unmounted, starting bool) *joiner.Unmounted {
	if u == nil || starting || u.Outdated || !datadir.HasData(u.Dir, u.Dir) {
		return u
	}
	return nil
}

// RecordMounts records which disks hold the data of the etcd that is running or about to start. A failure is only
// logged as a warning.
func (h *Host) RecordMounts(d joiner.Disk) {
	var table mounts.Table
	if h.settings.UnderSystemd { // use the mounts of PID 1, because a unit's sandbox adds mounts that are not disks
		table = mounts.OfInit()
	}

	if len(table) == 0 {
		table = mounts.Own()
	}

	var err error
	if d.Running {
		err = h.settings.Mounts.SaveRunning(table)
	} else {
		err = h.settings.Mounts.SaveStart(table, time.Now())
	}

	if err != nil {
		h.Log().Warnf("the mount point of the data is not recorded, so a disk that is mounted late would look like a lost one: %v", err)
	}
}

// NeedsClientURLs reports whether this host's own etcd gets the password only at the client URLs in its data, because
// no CA verifies it.
func NeedsClientURLs(s settings.Settings) bool { return s.Credentials.User != "" && s.Client.CA == "" }

// ReadSurvivor reads the data directory for a recovery.
func (h *Host) ReadSurvivor() (recovery.Survivor, error) {
	return h.disk.Survivor(h.settings.Policy.DataDir, h.settings.Policy.WALDir)
}

// IgnoreUnrelated extends --unrelated, which names servers that do not belong to this cluster, by those that the
// operator had passed to the restore of this host's data. The restore has recorded them in the data directory.
func (h *Host) IgnoreUnrelated() {
	p := &h.settings.Policy
	p.Unrelated = slices.Concat(p.Unrelated, datadir.ReadReceipt(p.DataDir).Unrelated)
}
