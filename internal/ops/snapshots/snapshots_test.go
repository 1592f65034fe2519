package snapshots

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestRecord(t *testing.T) {
	for name, c := range map[string]struct {
		group, hasBucket, tried bool
		err                     error
		upload                  backup.Upload
		failures                int // another host has failed before
	}{
		"not a group":            {hasBucket: true, tried: true, failures: 1},
		"uploaded":               {group: true, hasBucket: true, tried: true, upload: backup.UploadDone},
		"no bucket":              {group: true, upload: backup.UploadNone, failures: 1},
		"the upload was skipped": {group: true, hasBucket: true, failures: 1},
		"the upload failed":      {group: true, hasBucket: true, tried: true, err: errors.New("HTTP 403"), failures: 2},
	} {
		w, ctx := hosttest.New(t, 3), t.Context()
		h := w.Host
		w.Parts.Settings.Policy.Group = c.group
		if c.hasBucket {
			w.Parts.Settings.Backup = backup.Config{Bucket: "s3://backups/etcd", Recipients: []string{"age1"}}
		}
		_ = backup.RecordFailure(ctx, &w.Keys, 2, backup.Failure{Cluster: w.Cluster.ID, Time: time.Now()})
		_, o, _ := h.Observe(ctx)
		Recorder{Settings: h.Settings(), Store: h.Store, Log: h.Log()}.Record(ctx, o, c.tried, c.err)
		s, _ := joiner.StatusOf(h.Settings().Policy, o)
		upload, _ := LastUpload(ctx, &w.Keys, w.Cluster.ID)
		if failures := FailedUploads(ctx, &w.Keys, s); upload != c.upload || len(failures) != c.failures {
			t.Errorf("%s: the last upload is %q, and the failures are %v", name, upload, failures)
		}
	}
}

func TestNothingIsSavedWithoutAQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, to := hosttest.New(t, 3), backup.Saver{Dir: t.TempDir()}
		w.NoQuorum = true
		if _, _, err := Save(t.Context(), w.Host, to); exit.Code(err) != joiner.ExitNotNow {
			t.Errorf("Save: %v", err)
		}
	})
}

func TestOriginOfARestoredCluster(t *testing.T) {
	o := joiner.Observation{Disk: joiner.Disk{ClusterID: 9}}
	o.Disk.Restore.Succession = joiner.Succession{Cluster: 9, Of: 8}
	if own, other := OriginOf(o, 9), OriginOf(o, 7); own != 8 || other != 0 {
		t.Errorf("the origin of this host's cluster is %s, and that of another is %s", own, other)
	}
}
