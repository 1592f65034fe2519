package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
)

// scalesToZero are the ways in which three hosts power off.
var scalesToZero = []struct {
	name string
	run  func(s *bucketBackup)
}{
	{"store restarts and disk is unusable", func(s *bucketBackup) {
		s.breakStore()
		s.breakSnapshotDir()
		s.powerOff(s.Hosts)
	}},
	{"dead member and nobody can leave", func(s *bucketBackup) {
		s.Hosts[2].Kill()
		s.powerOff(s.Hosts[:2], "--dead-after=7.9s", "--timeout=8s")
	}},
	{"together", func(s *bucketBackup) { s.powerOff(s.Hosts) }},
	{"one by one", func(s *bucketBackup) {
		for one := range slices.Chunk(s.Hosts, 1) {
			s.powerOff(one)
		}
	}},
	{"dead member", func(s *bucketBackup) {
		s.Hosts[2].Kill()
		s.powerOff(s.Hosts[:2])
	}},
	{"stopped member", func(s *bucketBackup) {
		s.Hosts[2].Stop()
		s.powerOff(s.Hosts)
	}},
	{"all stopped", func(s *bucketBackup) {
		for _, h := range s.Hosts {
			h.Stop()
		}
		s.powerOff(s.Hosts)
	}},
}

// TestScaleToZero destroys all hosts while clients write through every member, and restores the cluster from the bucket.
// make scale-to-zero runs more rounds.
func TestScaleToZero(t *testing.T) {
	slots.Parallel(t)
	rounds, _ := strconv.Atoi(os.Getenv("ELASTIC_ETCD_ZERO_ROUNDS"))
	versions := etcds.Since("3.5")
	for round := range cmp.Or(rounds, 2) {
		scale, version := scalesToZero[round%len(scalesToZero)], versions[round%len(versions)]
		t.Run(scale.name+" "+version, func(t *testing.T) {
			s := newUploadingCluster(t, 3, version)
			stopWriters := s.startWriters()
			scale.run(s)
			s.wantRestored(stopWriters())
		})
	}
}

// TestPowerCutWhileWaiting: a host that cannot leave yet uploads without a local disk, and again after more writes.
func TestPowerCutWhileWaiting(t *testing.T) {
	s := newUploadingCluster(t, 3, etcds.Some(t.Name(), etcds.Since("3.5")...)[0])
	s.breakSnapshotDir()
	s.Hosts[2].Kill()
	waiting := s.startPowerOff(s.Hosts[0], "--dead-after=5m", "--timeout=6m")
	keys := []string{"/w/first", "/w/second"}
	for _, key := range keys {
		revision := s.put(key)
		s.Lab.WaitFor("a snapshot with "+key, func(ctx context.Context) error {
			latest, err := s.remote().Choose(ctx, "", snapcatalog.Query{})
			if err == nil && latest.Revision < revision {
				err = fmt.Errorf("the latest is %s", latest.Name)
			}
			return err
		})
	}

	if err := waiting.TryKill(); err != nil {
		t.Fatal(err)
	}

	s.wantRestored(keys)
}

// TestPowerOffAfterEtcdWasKilled: the host uploads what etcd has committed to its database, and warns about the rest.
func TestPowerOffAfterEtcdWasKilled(t *testing.T) {
	s := newUploadingCluster(t, 1, etcds.Some(t.Name(), etcds.Since("3.5")...)[0])
	h := s.Hosts[0]
	s.put("/w/key")
	// etcd commits its database before it hashes it.
	if _, err := pb.NewMaintenanceClient(s.Admin(h).ActiveConnection()).Hash(t.Context(), &pb.HashRequest{}); err != nil {
		t.Fatal(err)
	}

	h.Kill()
	r := s.startPowerOff(h).Wait()
	if _, canDetect := datadir.Spares(h.DataDir, ""); canDetect && !strings.Contains(r.Stderr, "did not stop cleanly") {
		t.Errorf("a crash was taken for a clean stop: %s", r)
	}

	if latest, err := s.remote().Choose(t.Context(), "", snapcatalog.Query{}); err != nil || latest.Quorum {
		t.Errorf("want a snapshot that no quorum has confirmed, got %+v, %v: %s", latest, err, r)
	}

	s.wantRestored([]string{"/w/key"})
}

// TestSoundMemberUploadsAfterLeaving: a corrupt member does not end up with the only copy. The upload program fails once,
// and gets its file although the disk is unusable.
func TestSoundMemberUploadsAfterLeaving(t *testing.T) {
	s := newUploadingCluster(t, 2, etcds.Some(t.Name(), etcds.Since("3.5")...)[0])
	program := filepath.Join(s.Lab.Dir(), "upload")
	if err := os.WriteFile(program, []byte("#!/bin/sh\nmkdir \"$0.tried\" && exit 1\ncp \"$1\" \"$0.db.age\"\n"), 0o700); err != nil {
		t.Fatal(err)
	}

	s.env = append(s.env, "ELASTIC_ETCD_SNAPSHOT_RUN="+program)
	s.breakSnapshotDir()
	s.put("/w/key")
	corrupt := s.Admin(s.Hosts[1])
	res, err := corrupt.Get(t.Context(), "/w/key")
	if err == nil {
		alarm := &pb.AlarmRequest{Action: pb.AlarmRequest_ACTIVATE, MemberID: res.Header.MemberId, Alarm: pb.AlarmType_CORRUPT}
		_, err = pb.NewMaintenanceClient(corrupt.ActiveConnection()).Alarm(t.Context(), alarm)
	}

	if err != nil {
		t.Fatal(err)
	}

	s.powerOff(s.Hosts[:1])
	s.Want(s.run(nil, "snapshot", "check", "--identity=backup.key", program+".db.age"), 0, "is complete")
	s.powerOff(s.Hosts[1:])
	s.wantRestored([]string{"/w/key"})
}

func newUploadingCluster(t *testing.T, size int, version string) *bucketBackup {
	s := newBucketBackup(t, size, version)
	s.env = append(s.env, "ELASTIC_ETCD_SNAPSHOT_BUCKET="+s.url)
	s.Bootstrap()
	s.Want(s.run(nil, "snapshot", "save"), 0) // as in a new group. It starts the timeline
	return s
}

func (s *bucketBackup) breakSnapshotDir() {
	s.env = append(s.env, "ELASTIC_ETCD_SNAPSHOT_DIR="+filepath.Join(s.Secret, "below-a-file"))
}

// breakStore closes all connections until no etcd runs, and one more upload has failed.
func (s *bucketBackup) breakStore() {
	var servers []*cluster.Process
	for _, h := range s.Hosts {
		servers = append(servers, h.Etcd())
	}

	var lastFailure atomic.Pointer[string]
	s.server.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		object := r.URL.Path
		if !slices.ContainsFunc(servers, (*cluster.Process).Running) {
			lastFailure.CompareAndSwap(nil, &object)
		}
		if last := lastFailure.Load(); last == nil || *last == object {
			panic(http.ErrAbortHandler)
		}
		server.ServeHTTP(w, r)
	})
}

func (s *bucketBackup) startPowerOff(h *cluster.Host, flags ...string) *cluster.Running {
	return s.Lab.ElasticStart(cluster.Command{Args: slices.Concat(s.Flags(h), []string{"leave", "--at-poweroff", "--group"}, flags), Env: s.env})
}

// powerOff powers hosts off at the same moment.
func (s *bucketBackup) powerOff(hosts []*cluster.Host, flags ...string) {
	var runs []*cluster.Running
	for _, h := range hosts {
		runs = append(runs, s.startPowerOff(h, flags...))
	}

	s.Lab.WaitFor("the power-off", func(context.Context) (err error) {
		for i, run := range runs {
			if run.Running() {
				err = fmt.Errorf("%s is on", hosts[i].Name)
			} else {
				hosts[i].Kill()
			}
		}
		return err
	})

	for _, run := range runs {
		if r := run.Wait(); strings.Contains(r.Stderr, "did not stop cleanly") {
			s.Errorf("a clean stop was taken for a crash: %s", r)
		}
	}
}

func (s *bucketBackup) put(key string) (revision int64) {
	admin := s.Admin(s.Hosts[0])
	s.Lab.WaitFor("a write", func(ctx context.Context) error {
		res, err := admin.Put(ctx, key, "")
		if err == nil {
			revision = res.Header.Revision
		}
		return err
	})
	return revision
}

// startWriters writes through each member. The function stop returns the acknowledged keys.
func (s *bucketBackup) startWriters() (stop func() []string) {
	ctx, cancel := context.WithCancel(s.Context())
	var writers sync.WaitGroup
	var total atomic.Int64
	acknowledged := make([][]string, len(s.Hosts))
	for i, h := range s.Hosts {
		admin := s.Admin(h)
		writers.Go(func() {
			for n, pace := 0, time.Tick(5*time.Millisecond); ctx.Err() == nil; n++ {
				key := fmt.Sprintf("/w/%s/%d", h.Name, n)
				attempt, done := context.WithTimeout(ctx, time.Second/2) // etcd drops proposals during an election
				if _, err := admin.Put(attempt, key, ""); err == nil {
					acknowledged[i] = append(acknowledged[i], key)
					total.Add(1)
				}
				done()
				<-pace
			}
		})
	}

	s.Lab.WaitFor("the first writes", func(context.Context) error {
		if total.Load() < 30 {
			return errors.New("too few were acknowledged")
		}
		return nil
	})

	return func() []string {
		cancel()
		writers.Wait()
		return slices.Concat(acknowledged...)
	}
}

// wantRestored destroys all hosts, restores the latest snapshot on a new one, and checks that it has the keys.
func (s *bucketBackup) wantRestored(keys []string) {
	for _, h := range s.Hosts {
		h.Kill()
		h.Wipe()
	}

	h := s.Hosts[0]
	util, err := etcds.EtcdutlFor(h.Version)
	if err != nil {
		s.Fatal(err)
	}

	s.env = append(s.env, "ELASTIC_ETCD_SNAPSHOT_DIR=new-host")
	s.Want(s.run(h, "restore", "--identity=backup.key", "--etcdutl="+util, "--etcd-version="+h.Version, s.url), 0)
	s.StartEtcd(h, s.Want(s.run(h, "-o=flags", "--etcd-version="+h.Version), 0).Stdout)
	admin := s.Admin(h)
	var res *clientv3.GetResponse
	s.Lab.WaitFor("the restored keys", func(ctx context.Context) (err error) {
		res, err = admin.Get(ctx, "/w/", clientv3.WithPrefix())
		return err
	})

	restored := map[string]bool{}
	for _, kv := range res.Kvs {
		restored[string(kv.Key)] = true
	}

	s.Logf("%d writes were acknowledged", len(keys))
	if lost := slices.DeleteFunc(keys, func(key string) bool { return restored[key] }); len(lost) > 0 {
		s.Errorf("%d of them are lost, such as %s", len(lost), lost[0])
	}
}
