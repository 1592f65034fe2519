package recovery

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestRestoredOnOneHost follows docs/disaster.md. A snapshot is saved while a client
// writes. All members lose their data, one host restores it, and the others join. No write
// that was acknowledged before the snapshot is missing, and a client with an old revision
// sees no older data.
func TestRestoredOnOneHost(t *testing.T) {
	util, err := etcds.Etcdutl()
	if err != nil {
		t.Fatal(err)
	}

	s := scenario.New(t, 3)
	hosts := s.Lab.Hosts(3, etcds.Usual())
	s.Bootstrap(hosts...)
	noRoomForSnapshot(s, hosts[0])
	dir, written := savedUnderLoad(s, hosts)
	savedDespiteDamage(s, hosts[0])
	seen, former := hosts[0].Revision(), hosts[0].ClusterID()
	for _, h := range hosts[1:] {
		h.Kill()
	}

	restore := func(more ...string) cluster.Result {
		s.Helper()
		return s.Command("restore", hosts[0], append(more, "--etcdutl="+util, dir)...).Wait()
	}

	s.WantExit(restore("--yes"), 78, "restore-running")
	hosts[0].Kill()
	for _, h := range hosts[1:] {
		h.Wipe()
	}

	s.WantFilesKept(hosts[0], func() { s.WantExit(restore(), 78, "restore-unasked") })
	s.WantExit(restore("--yes"), 0, "restore-done")
	if archives := s.Archives(hosts[0]); len(archives) != 1 {
		t.Errorf("the archives are %q", archives)
	}

	s.Boot(scenario.ResumeReasons, hosts[0])
	s.Lab.WaitHealthy(1, hosts[0])
	if id := hosts[0].ClusterID(); id == former {
		t.Errorf("the cluster ID is still %x", id)
	}

	restored(s, hosts[0], written, seen)
	s.WantSameMembers(hosts[0], func() { s.WantWait(s.Start(hosts[1]), "cluster-foreign") })
	there := "-endpoints=" + hosts[0].ClientURL()
	for i, h := range hosts[1:] {
		s.Boot("join-listed", h, there)
		s.WantPromoted(s.Promote(h, there))
		s.Lab.WaitHealthy(i+2, hosts[:i+2]...)
	}

	s.Lab.WaitSame(hosts...)
}

// TestOldDataAfterRestore restores a snapshot on one host. The other two still have their old data, and form a quorum
// of the former cluster, so they must stay down. The same applies after a snapshot of the restored cluster is itself
// restored.
func TestOldDataAfterRestore(t *testing.T) {
	s := newDisaster(t)
	for range 2 {
		former := s.hosts[0].ClusterID()
		s.saves()
		s.losesAll()
		r := s.Start(s.hosts[0]).Wait()
		if r.Code != 0 || !strings.Contains(r.Stderr, "remove the old token") {
			t.Fatalf("start: %s", r)
		}
		s.hosts[0].StartWith(r.Stdout)
		s.Lab.WaitHealthy(1, s.hosts[0])
		if id := s.hosts[0].ClusterID(); id == former {
			t.Errorf("the cluster ID is still %x", id)
		}
		s.wantOthersDown()
	}
}

// TestNewerMembersAfterRestore restores a snapshot from before two members were replaced. The replacements must stay
// down too, because with their data they form a quorum of the former cluster.
func TestNewerMembersAfterRestore(t *testing.T) {
	s := newDisaster(t)
	s.saves()
	s.replacesOthers()
	s.losesAll()
	s.Boot(scenario.ResumeReasons, s.hosts[0])
	s.Lab.WaitHealthy(1, s.hosts[0])
	s.wantOthersDown()
}

// TestNewerMembersAfterSecondTry does the same after a first attempt that archived the data and then failed. The
// snapshot's file name does not identify its cluster, so only the archive does.
func TestNewerMembersAfterSecondTry(t *testing.T) {
	s := newDisaster(t)
	s.saves()
	s.replacesOthers()
	for _, h := range s.hosts {
		h.Kill()
	}

	s.renamesSnapshot()
	util := s.util
	s.util = failingEtcdutl(t, util)
	if r := s.restore(s.hosts[0]); r.Code != 78 || !strings.Contains(r.Stderr, "broken") {
		t.Fatalf("with an etcdutl that fails: %s", r)
	}

	s.util = util
	s.losesAll()
	s.Boot(scenario.ResumeReasons, s.hosts[0])
	s.Lab.WaitHealthy(1, s.hosts[0])
	s.wantOthersDown()
}

// renamesSnapshot gives the snapshot a name that contains neither its time nor its cluster.
func (d *disaster) renamesSnapshot() {
	d.Helper()
	files, err := filepath.Glob(filepath.Join(d.snapshot, "*.db"))
	if err != nil || len(files) != 1 {
		d.Fatalf("snapshots %q: %v", files, err)
	}
	d.snapshot = filepath.Join(d.snapshot, "backup.db")
	if err := os.Rename(files[0], d.snapshot); err != nil {
		d.Fatal(err)
	}
}

// failingEtcdutl returns an etcdutl that fails when it restores.
func failingEtcdutl(t *testing.T, util string) string {
	t.Helper()
	script := fmt.Sprintf("#!/bin/sh\ncase \"$*\" in *--data-dir=*) echo broken >&2; exit 1;; esac\nexec %s \"$@\"\n", util)
	path := filepath.Join(t.TempDir(), "etcdutl")
	if err := os.WriteFile(path, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

// replacesOthers replaces the second and the third member.
func (d *disaster) replacesOthers() {
	d.Helper()
	for _, h := range d.hosts[1:] {
		h.Kill()
		h.Wipe()
		d.Boot("join-listed", h)
		d.Lab.WaitHealthy(3, d.hosts...)
	}
}

// TestRestoreOnEachHost checks that a second host does not restore the snapshot, because it would create a second
// cluster. If it has restored before the first host started, it does not start.
func TestRestoreOnEachHost(t *testing.T) {
	s := newDisaster(t)
	s.saves()
	s.losesAll()
	s.WantExit(s.restore(s.hosts[1]), 0, "restore-done")
	s.Boot(scenario.ResumeReasons, s.hosts[0])
	s.Lab.WaitHealthy(1, s.hosts[0])
	s.WantFilesKept(s.hosts[1], func() {
		s.WantExit(s.Start(s.hosts[1]).Wait(), 78, "recovered-twice")
		s.WantExit(s.restore(s.hosts[1]), 78, "restore-running")
	})

	s.WantFilesKept(s.hosts[2], func() { s.WantExit(s.restore(s.hosts[2]), 78, "restore-running") })
	s.hosts[2].Wipe()
	s.WantExit(s.restore(s.hosts[2]), 78, "restore-running")
}

// TestRestoreWithConcurrentRecovery lets another operator recover the former cluster from a survivor before the
// restored one starts. The restored host must not start, because there would be two clusters.
func TestRestoreWithConcurrentRecovery(t *testing.T) {
	s := newDisaster(t)
	s.saves()
	s.losesAll()
	s.hosts[1].Start(append(s.hosts[1].IdentityFlags(), "--force-new-cluster")...)
	s.Lab.WaitHealthy(1, s.hosts[1])
	s.WantFilesKept(s.hosts[0], func() { s.WantExit(s.Start(s.hosts[0]).Wait(), 78, "recovered-twice") })
}

// disaster is a cluster of three whose hosts all fail, and are restored from a snapshot.
type disaster struct {
	*scenario.Scenario
	hosts          []*cluster.Host
	util, snapshot string
}

func newDisaster(t *testing.T) *disaster {
	t.Helper()
	util, err := etcds.Etcdutl()
	if err != nil {
		t.Fatal(err)
	}
	s := scenario.New(t, 3)
	d := &disaster{Scenario: s, hosts: s.Lab.Hosts(3, "3.6"), util: util}
	s.Bootstrap(d.hosts...)
	return d
}

func (d *disaster) saves() {
	d.Helper()
	d.snapshot = d.TempDir()
	if r := d.Lab.Elastic(d.SnapshotArgs(d.hosts[0], d.snapshot)...); r.Code != 0 {
		d.Fatalf("save: %s", r)
	}
}

// losesAll kills all etcds, and restores the snapshot on the first host.
func (d *disaster) losesAll() {
	d.Helper()
	for _, h := range d.hosts {
		if h.Running() {
			h.Kill()
		}
	}
	d.WantExit(d.restore(d.hosts[0]), 0, "restore-done")
}

func (d *disaster) restore(h *cluster.Host) cluster.Result {
	d.Helper()
	return d.Command("restore", h, "--yes", "--etcdutl="+d.util, d.snapshot).Wait()
}

func (d *disaster) wantOthersDown() {
	d.Helper()
	for _, h := range d.hosts[1:] {
		d.WantFilesKept(h, func() { d.WantExit(d.Start(h).Wait(), 78, "recovered-without-us") })
	}
}

// savedUnderLoad saves snapshots while a client writes keys, keeps two of them, and
// returns their directory. It also returns how many keys were acknowledged before.
func savedUnderLoad(s *scenario.Scenario, hosts []*cluster.Host) (dir string, written int64) {
	s.Helper()
	var acknowledged atomic.Int64
	client := hosts[1].Client()
	ctx, stop := context.WithCancel(s.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for ctx.Err() == nil {
			if _, err := client.Put(ctx, fmt.Sprintf("load/%06d", acknowledged.Load()), strings.Repeat("x", 1000)); err == nil {
				acknowledged.Add(1)
			}
		}
	}()

	defer func() { stop(); <-ended }()
	dir = filepath.Join(s.Lab.Dir(), "snapshots")
	var paths []string
	for range 3 {
		s.Lab.WaitFor("writes", func(context.Context) error {
			if now := acknowledged.Load(); now < written+10 {
				return fmt.Errorf("%d writes", now)
			}
			return nil
		})
		written = acknowledged.Load()
		r := s.Lab.Elastic(s.SnapshotArgs(hosts[0], dir, "--keep=2")...)
		if r.Code != 0 {
			s.Fatalf("save: %s", r)
		}
		paths = append(paths, strings.TrimSpace(r.Stdout))
	}

	files, err := filepath.Glob(dir + "/etcd-*")
	if err != nil || !slices.Equal(files, slices.Sorted(slices.Values(paths[1:]))) {
		s.Fatalf("the files are %q, %v; want the last two of %q", files, err, paths)
	}

	if r := s.Lab.Elastic("snapshot", "check", dir); r.Code != 0 || !strings.HasPrefix(r.Stdout, "The snapshot is complete\n"+paths[2]+"\n") {
		s.Fatalf("check: %s", r)
	}

	return dir, written
}

// damageUnusedPage breaks a page in the database of a running etcd. etcd would crash if it read that page, and would
// replace the page if it wrote to it, so the page is in the middle of keys that nothing uses.
func damageUnusedPage(s *scenario.Scenario, h *cluster.Host) {
	s.Helper()
	for i := range 21 {
		h.Put(fmt.Sprintf("unused/%02d", i), strings.Repeat("x", 1000))
	}

	// A defragmentation commits the keys, and leaves no outdated copies of their pages.
	if _, err := h.Client().Defragment(s.Context(), h.ClientURL()); err != nil {
		s.Fatal(err)
	}

	d := &scenario.DataDamager{T: s.T, Lab: s.Lab, Host: h}
	db, err := os.ReadFile(d.Files(scenario.DatabaseFile)[0])
	if err != nil {
		s.Fatal(err)
	}

	// A page begins with its number, unless it is the overflow of the page before it.
	size := os.Getpagesize()
	page := bytes.Index(db, []byte("unused/10")) / size
	for binary.NativeEndian.Uint64(db[page*size:]) != uint64(page) {
		page--
	}

	d.Overwrite(d.Files(scenario.DatabaseFile), int64(page*size), []byte{0xff, 0xff})
}

// savedDespiteDamage checks that the snapshot is taken from another member if this host's database is damaged.
func savedDespiteDamage(s *scenario.Scenario, h *cluster.Host) {
	s.Helper()
	damageUnusedPage(s, h)
	// If the damaged member answers late, the command starts with another one.
	s.Lab.WaitFor("a save that starts with the damaged member", func(context.Context) error {
		r := s.Lab.Elastic(s.SnapshotArgs(h, filepath.Join(s.Lab.Dir(), "more"))...)
		if r.Code != 0 {
			s.Fatalf("save from a damaged disk: %s", r)
		}
		if !strings.Contains(r.Stderr, "another page number: trying another member") {
			return errors.New(r.String())
		}
		return nil
	})
}

// noRoomForSnapshot checks that saving a snapshot to a disk that is too small fails, and leaves no file behind.
func noRoomForSnapshot(s *scenario.Scenario, h *cluster.Host) {
	s.Helper()
	script := `mkdir full; mount -t tmpfs -o size=1m none full; code=0; "$@" || code=$?; ls -A full >&2; exit $code`
	if code, said := runIn(s.T, s.Lab, script, s.SnapshotArgs(h, "full")); code != 75 || !strings.HasSuffix(said, "no space left on device\n") {
		s.Fatalf("on a full disk: code %d: %s", code, said)
	}
}

// restored checks that no key is missing, and that a client that watches from an old revision gets a compaction error.
func restored(s *scenario.Scenario, h *cluster.Host, written, seen int64) {
	s.Helper()
	client := h.Client()
	keys, err := client.Get(s.Context(), "load/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil || keys.Count < written {
		s.Fatalf("%v of %d keys, %v", keys, written, err)
	}

	if now := h.Revision(); now < seen+1e9/2 {
		s.Fatalf("the revision is %d, a client has seen %d", now, seen)
	}

	ctx, stop := context.WithTimeout(s.Context(), time.Minute)
	defer stop()
	answer := <-client.Watch(ctx, "load/", clientv3.WithPrefix(), clientv3.WithRev(seen+1))
	if !errors.Is(answer.Err(), rpctypes.ErrCompacted) {
		s.Errorf("a watch from revision %d: %v, %d events", seen+1, answer.Err(), len(answer.Events))
	}
}
