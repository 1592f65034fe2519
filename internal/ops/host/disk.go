package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/sys/mounts"
	"github.com/sttts/elastic-etcd/joiner"
)

// ReadAhead reads the data directory before the timeout starts, because --timeout is meant for waiting, not for
// reading gigabytes. h.Disk caches the result, and the first Observe reuses it if the etcd version is unchanged.
// Errors are left for Observe to report.
func (h *Host) ReadAhead(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, h.Settings.Timeout)
	defer cancel()
	h.Disk.Etcd = h.etcdVersion(ctx).Version
	_, _ = h.ReadDisk()
}

// ReadDisk reads the data directory. If neither a name nor --data-dir is set, there is none to read.
func (h *Host) ReadDisk() (joiner.Disk, error) {
	if h.Settings.Policy.DataDir == "" {
		return joiner.Disk{State: joiner.DiskFresh, Unread: h.Settings.NoDataDir}, nil
	}

	if u := unmountedDisk(h.Settings.Unmounted, h.decidesStart); u != nil {
		return joiner.Disk{State: joiner.DiskFresh, Unmounted: u}, nil
	}

	// Without a CA that verifies it, this host's own etcd gets the password only at the client URLs in its data.
	h.Disk.NeedsClientURLs = h.Settings.Credentials.User != "" && h.Settings.Client.CA == ""
	d, err := h.Disk.Read(h.Settings.Policy.DataDir, h.Settings.Policy.WALDir)
	if errors.Is(err, fs.ErrPermission) && os.Geteuid() != 0 {
		err = fmt.Errorf("%w: run this command with sudo", err)
		if h.Settings.SkipsDeniedData {
			return joiner.Disk{State: joiner.DiskFresh, Unread: err.Error()}, nil
		}
	}

	d.Moved = h.Settings.LastStart.Moved
	d.LongerLog = h.Settings.LastStart.LongerLog
	return d, err
}

// writeBootstrapRecord records in the data directory that this host is about to register as an initial member.
func (h *Host) writeBootstrapRecord(e joiner.Entry) error {
	id, err := joiner.ParseID(e.Key)
	if err != nil {
		return err
	}

	r := joiner.Record{
		Token:     h.Last.Discovery.Token,
		MemberID:  id,
		WALMarker: h.Last.EtcdVersion.Major >= 3, // etcd 2 would mistake a marker file in the WAL directory for a WAL
	}
	if h.Last.Disk.Unused {
		if err := datadir.SetAsideEmptyWAL(h.Settings.Policy.DataDir, h.Settings.Policy.WALDir); err != nil {
			return recordWriteError(err)
		}
	}

	if err := h.Settings.Next.Owner().WriteRecord(h.Settings.Policy.DataDir, h.Settings.Policy.WALDir, r); err != nil {
		return recordWriteError(err)
	}

	if !h.Last.Discovery.Listed() {
		return nil
	}

	// This file is next to the data directory, whose parent may not be writable. So a failure is only a warning.
	if err := datadir.MarkFounder(h.Settings.Policy.DataDir, r); err != nil {
		h.Reporter.Log.Warnf("cannot write the file that marks this host as an initial member; "+
			"if the data directory is lost, nothing will show that this host bootstrapped the cluster: %v", err)
	}

	return nil
}

// Archive moves this host's etcd data aside, and logs where to. It deletes nothing.
func (h *Host) Archive(plan joiner.Plan) error {
	h.claim.Withdraw()
	whose := "this host"
	if plan.Reason == joiner.DataRemoved {
		whose = "the removed member"
	}

	if err := h.recordPeersToRejoin(plan.Cluster); err != nil {
		return err
	}

	if plan.RecordRun { // so that the host does not bootstrap a new cluster once its data is archived
		if err := datadir.RecordRun(h.Settings.Policy.DataDir, h.Last.Discovery.Token, h.Last.Disk.MemberID); err != nil {
			return recordWriteError(err)
		}
	}

	archive := datadir.Archive
	if plan.Reason == joiner.Restore {
		archive = datadir.ArchiveToRestore
	}

	paths, err := archive(h.Settings.Policy.DataDir, h.Settings.Policy.WALDir, time.Now())
	for _, path := range paths {
		h.Reporter.Log.Infof("archived the data of %s as %s", whose, path)
	}

	return refuseUnlessTemporary(err, "move the old archives or the data itself elsewhere")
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

// makeDirs creates the data and WAL directories, because etcd's user may not have permission to create them.
func makeDirs(s settings.Settings) error {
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
func (h *Host) RecordMounts() {
	var table mounts.Table
	if h.Settings.UnderSystemd { // use the mounts of PID 1, because a unit's sandbox adds mounts that are not disks
		table = mounts.OfInit()
	}

	if len(table) == 0 {
		table = mounts.Own()
	}

	var err error
	if h.Last.Disk.Running {
		err = h.Settings.Mounts.SaveRunning(table)
	} else {
		err = h.Settings.Mounts.SaveStart(table, time.Now())
	}

	if err != nil {
		h.Reporter.Log.Warnf("the mount point of the data is not recorded, so a disk that is mounted late would look like a lost one: %v", err)
	}
}
