package recovery

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

// eachHistory runs a story with one version and one seed, or with more of both in the weekly run.
func eachHistory(t *testing.T, oldest string, story func(t *testing.T, version string, round int)) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since(oldest)...) {
		for round := range scenario.ByExtent(1, 2) {
			t.Run(fmt.Sprintf("%s/%d", version, round), func(t *testing.T) { story(t, version, round) })
		}
	}
}

// TestRebuiltSnapshotsMatchEtcd saves the changes of a random history, with compactions and new users.
func TestRebuiltSnapshotsMatchEtcd(t *testing.T) {
	eachHistory(t, "3.4", func(t *testing.T, version string, round int) {
		s := scenario.New(t, 1)
		o := newDirectoryOracle(s, s.Lab.Hosts(1, version), round)
		o.fill()
		o.maintain(o.host)
		o.beginChain()

		first := o.writeAndSave()
		o.do(clientv3.OpPut("/large", o.randomValue(1<<20)))
		o.compact(o.writeAndSave().revision - 1)
		o.do(clientv3.OpPut("/large", o.randomValue(1<<20)))
		o.writeAndSave()

		// etcd treats the deletions of the last compacted revision specially.
		deletion := o.do(clientv3.OpDelete("/large")).Del().Header.Revision
		o.tick(tickSavedChanges)
		o.record(deletion)
		o.compact(deletion)
		o.writeAndSave()
		o.compare(o.moments...)

		// A compaction that overtakes the ticks needs a snapshot, and so does a new user.
		o.write()
		o.compact(o.revision())
		o.tick(tickSaved)
		o.compare(o.writeAndSave())

		o.write()
		o.addReader()
		o.host.EnableAuth()
		o.client = o.host.Client()
		login := scenario.LoginFlags(t, cluster.Root)
		o.hostFlags = func(h *cluster.Host) []string { return append(h.IdentityFlags(), login...) }
		o.tick(tickSaved)
		o.writeAndSave()
		o.compareLatest()
		o.compare(first)

		o.wantLeaseToExpire()
	})
}

// wantLeaseToExpire saves a short lease that its client keeps alive. In the copy, nobody does.
func (o *changesOracle) wantLeaseToExpire() {
	lease := o.grant(3)
	_, err := o.client.KeepAlive(o.Context(), lease)
	o.failOn(err)
	put := o.do(clientv3.OpPut("/session", "", clientv3.WithLease(lease))).Put()
	o.tick(tickSavedChanges)

	o.withCopy(nil, func(c *clientv3.Client) {
		o.copies.WaitFor("the lease to expire", func(ctx context.Context) error {
			got, err := c.Get(ctx, "/session")
			if err == nil && (got.Count > 0 || got.Header.Revision != put.Header.Revision+1) {
				return fmt.Errorf("revision %d has %v", got.Header.Revision, got.Kvs)
			}
			return err
		})
	})
}

// TestChangesOnNewTimelines: after a recovery, and after the machine was reverted, no change continues another history.
func TestChangesOnNewTimelines(t *testing.T) {
	eachHistory(t, "3.4", func(t *testing.T, version string, round int) {
		s := scenario.New(t, 2)
		hosts := s.Lab.Hosts(2, version)
		o := newDirectoryOracle(s, hosts, round)
		o.fill()
		o.maintain(hosts...)
		o.beginChain()
		o.writeAndSave()

		o.write()
		o.host.Stop()
		hosts[1].Kill()
		loss := &scenario.QuorumLoss{Scenario: s, Hosts: hosts, Survivor: o.host, Survivors: hosts[:1]}
		loss.MakePlan()
		loss.WantApplied(loss.Recover())
		o.client = o.host.Client()
		o.maintain(o.host)
		o.beginChain()
		o.writeAndSave()

		for _, writesPast := range []bool{false, true} {
			image := t.TempDir()
			o.whileStopped(s, func() error { return os.CopyFS(image, os.DirFS(o.host.DataDir)) })
			o.writeAndSave()
			saved := o.revision()

			o.whileStopped(s, func() error { o.host.Wipe(); return os.CopyFS(o.host.DataDir, os.DirFS(image)) })
			for writesPast && o.revision() <= saved {
				o.write()
			}
			s.WantTexts(o.beginChain(), 0, "starting a new timeline")
			o.writeAndSave()
		}

		o.compare(o.moments...)
		o.compareLatest()
	})
}

func (o *changesOracle) whileStopped(s *scenario.Scenario, change func() error) {
	o.host.Stop()
	o.failOn(change())
	o.host.Resume()
	s.Lab.WaitHealthy(1, o.host)
	o.client = o.host.Client()
}

// TestChangesInBucketAfterTakeover: another member continues the chain without a snapshot, and so does the first one
// when it has returned.
func TestChangesInBucketAfterTakeover(t *testing.T) {
	eachHistory(t, "3.5", func(t *testing.T, version string, round int) {
		s := newBucketBackup(t, 3, version)
		o := newBucketOracle(s, round)
		o.fill()
		o.maintain(s.Hosts...)
		o.beginChain()
		o.writeAndSave()

		a, b := s.Hosts[0], s.Hosts[1]
		o.write()
		a.Kill()
		o.host, o.client = b, s.Admin(b)
		o.tick(tickStandby)
		s.expireClaim()
		o.compact(o.moments[0].revision - 1)
		o.writeAndSave()

		s.StartEtcd(a, s.Want(s.run(a, "-o=flags", "--etcd-version="+a.Version), 0).Stdout)
		s.WaitServing()
		o.host, o.client = a, s.Admin(a)
		s.expireClaim()
		o.writeAndSave()

		o.compare(o.moments...)
		o.compareLatest()
	})
}

// expireClaim backdates the index of the ring, as if its writer had missed some ticks.
func (s *bucketBackup) expireClaim() {
	all, err := s.server.Backend.ListBucket(fakes3.Bucket, nil, gofakes3.ListBucketPage{})
	if err != nil {
		s.Fatal(err)
	}

	for _, entry := range all.Contents {
		if !strings.HasSuffix(entry.Key, records.RingIndex.Name) {
			continue
		}
		object, err := s.server.Backend.GetObject(fakes3.Bucket, entry.Key, nil)
		if err != nil {
			s.Fatal(err)
		}
		content, readErr := io.ReadAll(object.Contents)
		headers := map[string]string{"Last-Modified": time.Now().Add(-3 * time.Minute).UTC().Format(http.TimeFormat)}
		_, err = s.server.Backend.PutObject(fakes3.Bucket, entry.Key, headers, bytes.NewReader(content), entry.Size, nil)
		if err := errors.Join(readErr, err); err != nil {
			s.Fatal(err)
		}
	}
}

// TestChangesOfABusyMember: the ticks read a database file that changes all the time. etcd commits at once when it
// revokes a lease, and a defragmentation replaces the file.
func TestChangesOfABusyMember(t *testing.T) {
	eachHistory(t, "3.4", func(t *testing.T, version string, round int) {
		s := scenario.New(t, 1)
		o := newDirectoryOracle(s, s.Lab.Hosts(1, version), round)
		o.fill()
		o.maintain(o.host)
		o.beginChain()

		o.host.Stop()
		o.host.Start(append(o.host.IdentityFlags(), "--unsafe-no-fsync")...) // it commits as often as on the fastest disk
		s.Lab.WaitHealthy(1, o.host)
		o.client = o.host.Client()

		stopWriters := o.repeat(8, func(ctx context.Context, worker int) error {
			lease, err := o.client.Grant(ctx, keyspace.RevivedLeaseTTL) // so it does not matter whether a tick sees it
			if err != nil {
				return err
			}

			key := fmt.Sprint("/busy/", worker)
			_, putErr := o.client.Put(ctx, key, "deleted")
			_, deleteErr := o.client.Delete(ctx, key)
			_, leasedErr := o.client.Put(ctx, key, "revoked", clientv3.WithLease(lease.ID))
			_, err = o.client.Revoke(ctx, lease.ID)
			return errors.Join(putErr, deleteErr, leasedErr, err)
		})

		saved := o.revision()
		saveBacklog := func(revisions int64) {
			o.lab.WaitFor("a backlog", func(context.Context) error {
				if backlog := o.revision() - saved; backlog < revisions {
					return fmt.Errorf("it has %d revisions", backlog)
				}
				return nil
			})
			saved = o.recordAfter(saved + 1).revision
			o.tick(tickSavedChanges)
		}

		saveBacklog(8000) // far more than a tick can read between two commits
		o.compact(saved - 1)
		saveBacklog(100)

		stopDefragmenting := o.repeat(1, func(ctx context.Context, _ int) error {
			_, err := o.client.Defragment(ctx, o.host.ClientURL())
			return err
		})
		saveBacklog(10)
		saveBacklog(10)
		stopDefragmenting()
		stopWriters()

		o.writeAndSave()
		o.compare(o.moments[:4]...)
		o.compareLatest()
	})
}

// repeat sends requests from several workers. The function that it returns waits until their last ones are answered.
func (o *changesOracle) repeat(workers int, request func(ctx context.Context, worker int) error) (stop func()) {
	running, cancel := context.WithCancel(o.Context())
	var all sync.WaitGroup
	for worker := range workers {
		all.Go(func() {
			for running.Err() == nil {
				if err := request(o.Context(), worker); err != nil && running.Err() == nil {
					o.Errorf("a request has failed: %v", err)
					return
				}
			}
		})
	}

	stop = func() {
		cancel()
		all.Wait()
	}
	o.Cleanup(stop)
	return stop
}
