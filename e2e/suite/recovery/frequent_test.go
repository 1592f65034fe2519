package recovery

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/state/healthlog"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

const (
	tickSaved     = "saved a frequent snapshot"
	tickUnchanged = "the data is unchanged"
	tickStandby   = "another member saves"
	tickNoQuorum  = "this host's member has no quorum"
)

// waitForTick runs a tick, which must succeed and say something. It runs another one only if the tick was skipped for
// lack of a quorum, because that is what a tick does during an election.
func waitForTick(t *testing.T, lab *cluster.Lab, says string, tick func() cluster.Result) {
	t.Helper()
	tickUntil(t, lab, says, []string{tickNoQuorum}, tick)
}

// tickUntil repeats a tick while it says one of the texts in meanwhile. Any result other than these and the wanted one
// fails the test.
func tickUntil(t *testing.T, lab *cluster.Lab, want string, meanwhile []string, tick func() cluster.Result) {
	t.Helper()
	lab.WaitFor("a tick that says: "+want, func(context.Context) error {
		r := tick()
		says := func(text string) bool { return r.Code == 0 && strings.Contains(r.Stdout, text) }
		if says(want) {
			return nil
		}
		if !slices.ContainsFunc(meanwhile, says) {
			t.Fatalf("want a tick that says %q: %s", want, r)
		}
		return errors.New(r.String())
	})
}

// TestFrequentSnapshotsFollowChanges: keys, users and recipients each cause a snapshot, and an idle cluster stays idle.
func TestFrequentSnapshotsFollowChanges(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Since("3.4") {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 1)
			h := s.Lab.Host(version)
			s.Bootstrap(h)
			dir := t.TempDir()
			env := []string{"ELASTIC_ETCD_SNAPSHOT_DIR=" + dir, "ELASTIC_ETCD_SNAPSHOT_EVERY=auto", "ELASTIC_ETCD_LANDLOCK=yes"}
			flags := h.IdentityFlags()
			run := func(args ...string) cluster.Result {
				return s.Lab.ElasticRun(cluster.Command{Args: slices.Concat(args, flags), Env: env})
			}

			tick := func(says string, more ...string) {
				waitForTick(t, s.Lab, says, func() cluster.Result {
					return run(append([]string{"snapshot", "save", "--frequent", "--run=/bin/false"}, more...)...)
				})
			}

			// This host has no configured client URL, and etcd serves a moment before the published one is on its disk.
			tickUntil(t, s.Lab, "never been written to", []string{tickNoQuorum, "none of its client URLs is known"}, func() cluster.Result {
				return run("snapshot", "save", "--frequent", "--run=/bin/false", "--group", "--discovery="+s.Token)
			})
			tick(tickSaved)
			s.WantTexts(run("maintain"), 0)
			h.Put("/app/key", "value")
			idle := h.Revision()
			tick(tickSaved)
			tick(tickUnchanged)
			s.WantTexts(run("maintain"), 0)
			wantNoWriteAfter(t, h, idle)
			s.WantInOrder(run("status"), 3, "Backup ", " old, in the directory")

			h.EnableAuth()
			s.WantTexts(run("snapshot", "save", "--frequent"), 75, "auth")
			flags = append(flags, scenario.LoginFlags(t, cluster.Root)...)
			tick(tickSaved)
			s.WantInOrder(run("snapshot", "check", dir), 0, "is complete")
			key, _ := agekeys.NewClassic() // fails only without a source of randomness
			recipient := "--recipient=" + key.Recipient().String()
			tick(tickSaved, recipient)
			tick(tickUnchanged, recipient)
			s.WantTexts(run("snapshot", "save", recipient), 0)
			s.WantTexts(run("snapshot", "save", "--frequent"), 75, "snapshots are encrypted")

			s.RaiseCorruptAlarm(h, h.Members()[0].ID)
			tick("alarm CORRUPT")
			h.Kill()
			tick("no etcd is running")
		})
	}
}

// wantNoWriteAfter allows only the writes that other tests can cause. maintain publishes a health sample if the machine was
// slow, and updates the host info if a PostgreSQL has started or stopped on it.
func wantNoWriteAfter(t *testing.T, h *cluster.Host, revision int64) {
	t.Helper()
	written, err := h.Client().Get(t.Context(), "", clientv3.WithPrefix(), clientv3.WithMinModRev(revision+1))
	if err != nil {
		t.Fatal(err)
	}
	for _, kv := range written.Kvs {
		if !strings.HasPrefix(string(kv.Key), healthlog.Prefix) && !changesOnlySharesDisk(t, h, kv) {
			t.Errorf("an idle cluster got the write %s = %s", kv.Key, kv.Value)
		}
	}
}

// changesOnlySharesDisk reports whether a write has changed the field SharesDisk of a host info, and nothing else.
func changesOnlySharesDisk(t *testing.T, h *cluster.Host, kv *mvccpb.KeyValue) bool {
	t.Helper()
	before, err := h.Client().Get(t.Context(), string(kv.Key), clientv3.WithRev(kv.ModRevision-1))
	if err != nil {
		t.Fatal(err)
	}
	if len(before.Kvs) == 0 {
		return false
	}
	info, valid := hostinfo.Parse(before.Kvs[0].Value)
	info.SharesDisk = !info.SharesDisk
	return valid && bytes.Equal(info.Value(), kv.Value)
}

func (s *bucketBackup) tick(h *cluster.Host, every string) cluster.Result {
	return s.run(h, "snapshot", "save", "--frequent", "--bucket="+s.url, "--snapshot-every="+every)
}

func (s *bucketBackup) waitForTick(h *cluster.Host, every, says string) {
	s.Helper()
	waitForTick(s.T, s.Lab, says, func() cluster.Result { return s.tick(h, every) })
}

// TestFrequentSnapshotsTakeover kills the member that writes to the bucket.
func TestFrequentSnapshotsTakeover(t *testing.T) {
	s := newBucketBackup(t, 3, etcds.Some(t.Name(), etcds.Since("3.5")...)[0])
	s.Bootstrap()
	s.Want(s.RunElastic(s.Hosts[0], "auth", "enable"), 0)
	a, b, c := s.Hosts[0], s.Hosts[1], s.Hosts[2]
	s.waitForTick(a, "auto", tickSaved)
	put, err := s.Admin(b).Put(t.Context(), "/app/last", "write")
	if err != nil {
		t.Fatal(err)
	}

	s.waitForTick(b, "auto", tickStandby)
	a.Kill()
	// The others may have to elect a leader, and b stands by until the claim of a has expired.
	tickUntil(s.T, s.Lab, tickSaved, []string{tickNoQuorum, tickStandby}, func() cluster.Result { return s.tick(b, "10s") })
	s.waitForTick(c, "auto", tickStandby)
	c.Kill()
	s.waitForTick(b, "10s", tickNoQuorum)
	if m := s.latest(); m.Revision != put.Header.Revision || len(m.Members) != 3 || !strings.HasPrefix(b.Version, m.Etcd.String()) {
		t.Errorf("want revision %d of etcd %s, got %+v", put.Header.Revision, b.Version, m)
	}

	s.Want(s.run(nil, "snapshot", "check", "--identity=backup.key", s.url), 0, "is complete")
	if _, err := os.Stat(filepath.Join(s.Lab.Dir(), "snapshots")); err == nil {
		t.Error("a host with a bucket has written to its directory")
	}
}

// TestFrequentSnapshotYieldsToDefragmentation defragments a member while the store hangs in the middle of an upload.
func TestFrequentSnapshotYieldsToDefragmentation(t *testing.T) {
	s := newBucketBackup(t, 1, etcds.Some(t.Name(), etcds.Since("3.5")...)[0])
	s.Bootstrap()
	h, value := s.Hosts[0], make([]byte, 1<<20)
	client := s.Admin(h)
	var revision int64
	for range 48 { // more than the buffers of gRPC and of the first part
		rand.Read(value)
		put, err := client.Put(t.Context(), "key", string(value))
		if err != nil {
			t.Fatal(err)
		}
		revision = put.Header.Revision
	}

	// The freed pages are still part of a snapshot, but the defragmentation need not copy them.
	if _, err := client.Compact(t.Context(), revision, clientv3.WithCompactPhysical()); err != nil {
		t.Fatal(err)
	}

	defragment := sync.OnceValue(func() error {
		_, err := client.Defragment(t.Context(), client.Endpoints()[0])
		return err
	})

	s.server.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if r.URL.Query().Has("uploads") {
			_ = defragment() // checked below
		}
		server.ServeHTTP(w, r)
	})

	s.Want(s.run(h, "snapshot", "save", "--frequent", "--bucket="+s.url), 75, "etcd has begun a defragmentation")
	if err := defragment(); err != nil {
		t.Fatal(err)
	}

	s.waitForTick(h, "auto", tickSaved)
}

// TestOwnDirectoryIncludesTheBucket: a restore from the host's directory must not lose the writes since the daily snapshot,
// and must not depend on the bucket either.
func TestOwnDirectoryIncludesTheBucket(t *testing.T) {
	s := newBucketBackup(t, 1, etcds.Usual())
	s.env = append(s.env, "ELASTIC_ETCD_SNAPSHOT_BUCKET="+s.url, "ELASTIC_ETCD_SNAPSHOT_EVERY=auto")
	s.Bootstrap()
	h := s.Hosts[0]
	s.Want(s.run(h, "snapshot", "save"), 0)
	_, putErr := s.Admin(h).Put(t.Context(), "/app/last", "write")
	util, err := etcds.EtcdutlFor(h.Version)
	if err := errors.Join(putErr, err); err != nil {
		t.Fatal(err)
	}

	s.waitForTick(h, "auto", tickSaved)
	h.Kill()

	restore := []string{"restore", "--identity=backup.key", "--etcdutl=" + util, "--etcd-version=" + h.Version, "snapshots/"}
	s.server.SetFault(fakes3.Status(http.StatusForbidden, "AccessDenied"))
	s.Want(s.run(h, restore...), 78, "may be a day behind", "restore-unasked")
	s.server.SetFault(nil)
	s.Want(s.run(h, append(restore, "--yes")...), 0, "using this host's bucket")
	s.startAndWaitForLastWrite(h)
}

// TestMomentFromBeforeTheBucket: the frequent snapshots in the host's directory stay usable once it has a bucket.
func TestMomentFromBeforeTheBucket(t *testing.T) {
	s := newBucketBackup(t, 1, "3.6")
	s.env = append(s.env, "ELASTIC_ETCD_SNAPSHOT_EVERY=auto")
	s.Bootstrap()
	h := s.Hosts[0]
	putAndSave := func(city string) (revision int64) {
		put, err := s.Admin(h).Put(t.Context(), "/app/city", city)
		if err == nil {
			_, err = s.Admin(h).Compact(t.Context(), put.Header.Revision, clientv3.WithCompactPhysical())
		}
		if err != nil {
			t.Fatal(err)
		}
		waitForTick(s.T, s.Lab, tickSaved, func() cluster.Result { return s.run(h, "snapshot", "save", "--frequent") })
		return put.Header.Revision
	}

	at := fmt.Sprint("--at=", putAndSave("Berlin"))
	s.env = append(s.env, "ELASTIC_ETCD_SNAPSHOT_BUCKET="+s.url)
	putAndSave("Bonn")
	s.Want(s.run(h, "snapshot", "get", "--identity=backup.key", at, "/app/"), 0, "Berlin", "the bucket lacks")
	s.Want(s.run(h, "restore", "--identity=backup.key", at, "--keys=/app/", "--yes"), 0, "Restored 1 key")
	s.Want(s.run(h, "snapshot", "get", "--identity=backup.key", at, "/app/", s.url), 0, "Berlin", "the bucket lacks")
}
