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
	"github.com/sttts/elastic-etcd/joiner"
)

// ReadAhead reads the data dir before the clock starts, because -timeout is meant for waiting, not
// for reading gigabytes. h.Disk caches the result, and the first Observe reuses it if the etcd
// version is unchanged. Errors are left for Observe to report.
func (h *Host) ReadAhead(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, h.Settings.Timeout)
	defer cancel()
	h.Disk.Etcd = h.etcdVersion(ctx).Version
	_, _ = h.ReadDisk()
}

// ReadDisk reads the data dir. Without a name and -data-dir there is none to read.
func (h *Host) ReadDisk() (joiner.Disk, error) {
	if h.Settings.Policy.DataDir == "" {
		return joiner.Disk{State: joiner.DiskFresh, Unread: h.Settings.NoDataDir}, nil
	}
	if u := h.unmounted(); u != nil {
		return joiner.Disk{State: joiner.DiskFresh, Unmounted: u}, nil
	}
	d, err := h.Disk.Read(h.Settings.Policy.DataDir, h.Settings.Policy.WALDir)
	if errors.Is(err, fs.ErrPermission) && os.Geteuid() != 0 {
		err = fmt.Errorf("%w: run this command with sudo", err)
		if h.Settings.SkipsDeniedData {
			return joiner.Disk{State: joiner.DiskFresh, Unread: err.Error()}, nil
		}
	}
	d.Moved = h.Settings.LastStart.Moved
	return d, err
}

// writeFounderRecord records in the data dir that this host is about to register as a founder.
func (h *Host) writeFounderRecord(e joiner.Entry) error {
	id, err := joiner.ParseID(e.Key)
	if err != nil {
		return err
	}
	r := joiner.Record{
		Token: h.Last.Discovery.Token, MemberID: id,
		WALMarker: h.Last.EtcdVersion.Major >= 3, // etcd 2 would read the marker as a WAL
	}
	if h.Last.Disk.Unused {
		if err := datadir.SetAsideEmptyWAL(h.Settings.Policy.DataDir, h.Settings.Policy.WALDir); err != nil {
			return recordFailed(err)
		}
	}
	if err := h.Settings.Next.Owner().WriteRecord(h.Settings.Policy.DataDir, h.Settings.Policy.WALDir, r); err != nil {
		return recordFailed(err)
	}
	if h.Last.Discovery.Listed() {
		h.markFounder(r)
	}
	return nil
}

// markFounder writes the founder mark next to the data dir. It only warns on failure, because the
// parent directory may not be writable.
func (h *Host) markFounder(r joiner.Record) {
	if err := datadir.MarkFounder(h.Settings.Policy.DataDir, r); err != nil {
		h.Reporter.Log.Warnf("the founder mark is not written; if the data dir is lost, nothing shows that this host founded the cluster: %v", err)
	}
}

// Archive moves this host's etcd data aside, and logs where to. It deletes nothing.
func (h *Host) Archive(plan joiner.Plan) error {
	whose := "this host"
	if plan.Reason == joiner.DataRemoved {
		whose = "the removed member"
	}
	if plan.RecordRun {
		if err := h.recordRun(); err != nil {
			return recordFailed(err)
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

// recordRun records that this host's member has run, so that the host does not found a new cluster
// once its data is archived.
func (h *Host) recordRun() error {
	return datadir.RecordRun(h.Settings.Policy.DataDir, h.Last.Discovery.Token, h.Last.Disk.MemberID)
}

// spendRecord marks the founder record as spent, if the plan asks for that and this host has one.
func (h *Host) spendRecord(plan joiner.Plan) error {
	if !plan.RecordRun {
		return nil
	}
	if err := datadir.MarkSpent(h.Settings.Policy.DataDir); err != nil {
		return recordFailed(err)
	}
	return nil
}

// refuseUnlessTemporary turns an error from the data dir into a refusal, unless it may go away by
// itself, as a full disk may. flags are the flags that hint mentions.
func refuseUnlessTemporary(err error, hint string, flags ...string) error {
	if err == nil || datadir.Passing(err) {
		return err
	}
	return &joiner.Refusal{Err: err, Hint: hint, HintFlags: strings.Join(flags, " ")}
}

// readFailed returns the refusal for a data dir that cannot be read.
func readFailed(err error) *joiner.Refusal {
	if errors.Is(err, datadir.ErrLink) {
		return &joiner.Refusal{Err: err, Hint: "remove the link, or make root its owner: chown -h root LINK"}
	}
	return &joiner.Refusal{Err: err, Hint: "make the path readable and a directory, or give another --data-dir", HintFlags: "data-dir"}
}

// recordFailed is refuseUnlessTemporary with the hint for a record that could not be written to the
// data dir. It returns nil for nil.
func recordFailed(err error) error {
	if errors.Is(err, datadir.ErrLink) {
		return refuseUnlessTemporary(err, "put the whole data dir on that disk (with --data-dir, or with a link in place of the data dir), or only the WAL (with --wal-dir)", "data-dir", "wal-dir")
	}
	return refuseUnlessTemporary(err, "make the data dir writable for this user, or give another --data-dir", "data-dir")
}
