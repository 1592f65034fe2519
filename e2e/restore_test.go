package e2e

import (
	"bytes"
	"context"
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

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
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
	s := newSite(t, 3)
	hosts := s.lab.Hosts(3, "3.6")
	s.found(hosts...)
	s.noRoomForSnapshot(hosts[0])
	dir, written := s.savedUnderLoad(hosts)
	s.savedDespiteDamage(hosts[0])
	seen, former := hosts[0].Revision(), hosts[0].ClusterID()
	for _, h := range hosts[1:] {
		h.Kill()
	}
	restore := func(more ...string) cluster.Result {
		s.Helper()
		return s.command("restore", hosts[0], append(more, "--etcdutl="+util, dir)...).Wait()
	}
	s.wantEnd(restore("--yes"), 78, "restore-running")
	hosts[0].Kill()
	for _, h := range hosts[1:] {
		h.Wipe()
	}
	s.kept(hosts[0], func() { s.wantEnd(restore(), 78, "restore-unasked") })
	s.wantEnd(restore("--yes"), 0, "restore-done")
	if archives := s.archived(hosts[0]); len(archives) != 1 {
		t.Errorf("the archives are %q", archives)
	}
	s.boot(resume, hosts[0])
	s.lab.WaitHealthy(1, hosts[0])
	if id := hosts[0].ClusterID(); id == former {
		t.Errorf("the cluster ID is still %x", id)
	}
	s.restored(hosts[0], written, seen)
	s.unchanged(hosts[0], func() { s.wantWait(s.start(hosts[1]), "cluster-foreign") })
	there := "-endpoints=" + hosts[0].ClientURL()
	for i, h := range hosts[1:] {
		s.boot("join-listed", h, there)
		s.wantPromoted(s.promote(h, there))
		s.lab.WaitHealthy(i+2, hosts[:i+2]...)
	}
	s.lab.WaitSame(hosts...)
}

// TestOldDataAfterRestore restores a snapshot on one host. The other two still have their old
// data, and are a quorum of the former cluster: they stay down. So it is after a snapshot of
// the restored cluster is restored.
func TestOldDataAfterRestore(t *testing.T) {
	s := newDisaster(t)
	for range 2 {
		former := s.hosts[0].ClusterID()
		s.saves()
		s.losesAll()
		r := s.start(s.hosts[0]).Wait()
		if r.Code != 0 || !strings.Contains(r.Stderr, "remove the old token") {
			t.Fatalf("start: %s", r)
		}
		s.hosts[0].StartWith(r.Stdout)
		s.lab.WaitHealthy(1, s.hosts[0])
		if id := s.hosts[0].ClusterID(); id == former {
			t.Errorf("the cluster ID is still %x", id)
		}
		s.wantOthersDown()
	}
}

// TestNewerMembersAfterRestore restores a snapshot from before two members were replaced. They
// stay down, too: with their data they are a quorum of the former cluster.
func TestNewerMembersAfterRestore(t *testing.T) {
	s := newDisaster(t)
	s.saves()
	s.replacesOthers()
	s.losesAll()
	s.boot(resume, s.hosts[0])
	s.lab.WaitHealthy(1, s.hosts[0])
	s.wantOthersDown()
}

// TestNewerMembersAfterSecondTry does the same after a first try that archived the data and
// failed. The name of the snapshot does not say its cluster: only the archive does.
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
	s.boot(resume, s.hosts[0])
	s.lab.WaitHealthy(1, s.hosts[0])
	s.wantOthersDown()
}

// renamesSnapshot gives the snapshot a name that says neither its time nor its cluster.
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
		d.boot("join-listed", h)
		d.lab.WaitHealthy(3, d.hosts...)
	}
}

// TestRestoreOnEachHost: the second host that restores a snapshot would found a second cluster.
// If it restored before the first one started, it does not start.
func TestRestoreOnEachHost(t *testing.T) {
	s := newDisaster(t)
	s.saves()
	s.losesAll()
	s.wantEnd(s.restore(s.hosts[1]), 0, "restore-done")
	s.boot(resume, s.hosts[0])
	s.lab.WaitHealthy(1, s.hosts[0])
	s.kept(s.hosts[1], func() {
		s.wantEnd(s.start(s.hosts[1]).Wait(), 78, "recovered-twice")
		s.wantEnd(s.restore(s.hosts[1]), 78, "restore-running")
	})
	s.kept(s.hosts[2], func() { s.wantEnd(s.restore(s.hosts[2]), 78, "restore-running") })
	s.hosts[2].Wipe()
	s.wantEnd(s.restore(s.hosts[2]), 78, "restore-running")
}

// TestRestoreBesideRecovery: another operator recovers the former cluster from a survivor before
// the restored one starts. That would be a second cluster.
func TestRestoreBesideRecovery(t *testing.T) {
	s := newDisaster(t)
	s.saves()
	s.losesAll()
	s.hosts[1].Start(append(s.hosts[1].IdentityFlags(), "--force-new-cluster")...)
	s.lab.WaitHealthy(1, s.hosts[1])
	s.kept(s.hosts[0], func() { s.wantEnd(s.start(s.hosts[0]).Wait(), 78, "recovered-twice") })
}

// disaster is a cluster of three whose hosts all fail, and are restored from a snapshot.
type disaster struct {
	*site
	hosts          []*cluster.Host
	util, snapshot string
}

func newDisaster(t *testing.T) *disaster {
	t.Helper()
	util, err := etcds.Etcdutl()
	if err != nil {
		t.Fatal(err)
	}
	s := newSite(t, 3)
	d := &disaster{site: s, hosts: s.lab.Hosts(3, "3.6"), util: util}
	s.found(d.hosts...)
	return d
}

func (d *disaster) saves() {
	d.Helper()
	d.snapshot = d.TempDir()
	if r := d.lab.Elastic(d.save(d.hosts[0], d.snapshot)...); r.Code != 0 {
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
	d.wantEnd(d.restore(d.hosts[0]), 0, "restore-done")
}

func (d *disaster) restore(h *cluster.Host) cluster.Result {
	d.Helper()
	return d.command("restore", h, "--yes", "--etcdutl="+d.util, d.snapshot).Wait()
}

func (d *disaster) wantOthersDown() {
	d.Helper()
	for _, h := range d.hosts[1:] {
		d.kept(h, func() { d.wantEnd(d.start(h).Wait(), 78, "recovered-without-us") })
	}
}

// savedUnderLoad saves snapshots while a client writes keys, keeps two of them, and
// returns their directory. It also returns how many keys were acknowledged before.
func (s *site) savedUnderLoad(hosts []*cluster.Host) (dir string, written int64) {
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
	dir = filepath.Join(s.lab.Dir(), "snapshots")
	var paths []string
	for range 3 {
		s.lab.WaitFor("writes", func(context.Context) error {
			if now := acknowledged.Load(); now < written+10 {
				return fmt.Errorf("%d writes", now)
			}
			return nil
		})
		written = acknowledged.Load()
		r := s.lab.Elastic(s.save(hosts[0], dir, "--keep=2")...)
		if r.Code != 0 {
			s.Fatalf("save: %s", r)
		}
		paths = append(paths, strings.TrimSpace(r.Stdout))
	}
	files, err := filepath.Glob(dir + "/*")
	if err != nil || !slices.Equal(files, slices.Sorted(slices.Values(paths[1:]))) {
		s.Fatalf("the files are %q, %v; want the last two of %q", files, err, paths)
	}
	if r := s.lab.Elastic("snapshot", "check", dir); r.Code != 0 || !strings.HasPrefix(r.Stdout, paths[2]+" is complete\n") {
		s.Fatalf("check: %s", r)
	}
	return dir, written
}

// savedDespiteDamage breaks the page with the first keys in the database of a running etcd,
// which does not read it again. The snapshot comes from another member then.
func (s *site) savedDespiteDamage(h *cluster.Host) {
	s.Helper()
	d := &damaging{t: s.T, lab: s.lab, h: h}
	db, err := os.ReadFile(d.files(database)[0])
	if err != nil {
		s.Fatal(err)
	}
	for at := 0; at < len(db); at += 4096 {
		if bytes.Contains(db[at:at+4096], []byte("load/000001")) {
			d.overwrite(d.files(database), int64(at), []byte{0xff, 0xff}) // the number of the page
		}
	}
	r := s.lab.Elastic(s.save(h, filepath.Join(s.lab.Dir(), "more"))...)
	if r.Code != 0 || !strings.Contains(r.Stderr, "another page number: trying another member") {
		s.Fatalf("save from a damaged disk: %s", r)
	}
}

// save returns the arguments to save a snapshot.
func (s *site) save(h *cluster.Host, dir string, more ...string) []string {
	s.Helper()
	return slices.Concat([]string{"snapshot", "save", "--dir=" + dir}, h.IdentityFlags(), s.flags(h, more...))
}

// noRoomForSnapshot checks that nothing is left on a disk that is too small.
func (s *site) noRoomForSnapshot(h *cluster.Host) {
	s.Helper()
	script := `mkdir full; mount -t tmpfs -o size=1m none full; code=0; "$@" || code=$?; ls -A full >&2; exit $code`
	if code, said := runIn(s.T, s.lab, script, s.save(h, "full")); code != 75 || !strings.HasSuffix(said, "no space left on device\n") {
		s.Fatalf("on a full disk: code %d: %s", code, said)
	}
}

// restored checks that no key is missing, and that a client with an old revision is told
// so.
func (s *site) restored(h *cluster.Host, written, seen int64) {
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
