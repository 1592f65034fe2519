package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/minio"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
)

// BenchmarkSnapshotList lists a bucket to which three hosts have uploaded for a year. The command reads only the manifests,
// so each snapshot is one byte.
func BenchmarkSnapshotList(b *testing.B) {
	d, server := &largeData{B: b, lab: cluster.New(b)}, minio.Start(b)
	file := filepath.Join(b.TempDir(), "secret")
	d.must(os.WriteFile(file, []byte(secret.New().Reveal()), 0o600))
	secrets, err := secret.ReadFile(file)
	d.must(err)
	store, _, err := backup.OpenBucket(server.Location("etcd"), bucket.Config{Env: server.Env()})
	d.must(err)
	for _, m := range manifestsOfAYear() {
		m.Directory = store.SignedAs()
		d.must(store.Put(b.Context(), m.Name, []byte{0}))
		d.must(store.Put(b.Context(), m.Name+".json", m.Sign(secrets.SigningKeys())))
	}

	list := cluster.Command{Env: server.Env(), Args: []string{"snapshot", "list", "--secret-file=" + file, server.Location("etcd").String()}}
	compare(b, "`snapshot list` of a year's bucket", "listing its objects", func() time.Duration {
		return timed(func() {
			if out := d.waitForSuccess(d.lab.ElasticStart(list)); !strings.Contains(out, "168 frequent snapshots") {
				b.Fatal(out)
			}
		})
	}, func() time.Duration {
		return timed(func() {
			_, err := store.List(b.Context())
			d.must(err)
		})
	})
}

// manifestsOfAYear describes a cluster that gets one write a minute.
func manifestsOfAYear() (all []backup.Manifest) {
	const hour, year, week = 60, 365 * 24 * 60, 7 * 24 * 60
	start, timeline := time.Now().AddDate(-1, 0, -1).UTC().Truncate(time.Second), snapcatalog.Timeline{ID: backup.NewTimelineID(), Cluster: 1}
	var checkpoints snapcatalog.Checkpoints
	for minute := int64(1); minute <= year; minute++ {
		at := start.Add(time.Duration(minute) * time.Minute)
		m := backup.Manifest{Format: 1, Size: 1, Cluster: 1, Timeline: timeline, Quorum: true, Time: at, Revision: minute, Oldest: minute - 2*hour}
		if minute%(8*hour) == 0 {
			m.Name = snapdir.Name{At: at, Cluster: 1, Revision: minute, Encrypted: true}.String()
			all = append(all, m)
		}
		if minute <= year-week {
			continue
		}
		checkpoints = checkpoints.Add(snapcatalog.NewCheckpoint(minute, at)).From(m.Oldest)
		if minute%hour == 0 {
			m.Name, m.Checkpoints = fmt.Sprintf("frequent/%s-%04d.db.zst.age", timeline.ID, minute/hour), checkpoints
			all = append(all, m)
		}
	}

	return all
}
