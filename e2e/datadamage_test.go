package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestDamagedData damages the data of real etcds in many ways. datadir must report
// damage if and only if etcd fails to start.
func TestDamagedData(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			d := newDamaging(t, cluster.New(t), version)
			d.makeData(70, "value", 20)
			d.tryAll(damages, 2)
		})
	}
}

// TestDamagedSegments does the same with logs of several segments.
func TestDamagedSegments(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			d := newDamaging(t, cluster.New(t), version)
			d.makeData(75, strings.Repeat("x", 1<<20), 60)
			d.tryAll(damagedSegments, 1)
			if version < "3.6" {
				d.tryAll(lostEnds, 0)
			}
		})
	}
}

// damaging is a host whose data is damaged repeatedly.
type damaging struct {
	t     *testing.T
	lab   *cluster.Lab
	h     *cluster.Host
	count string // --snapshot-count
	old   string // a copy of the data from an early point
}

// damage damages the data dir of a stopped etcd. Files that a version does not have are
// skipped.
type damage struct {
	name string
	do   func(d *damaging)
}

const (
	walSegments = "member/wal/*.wal"
	snapFiles   = "member/snap/*.snap"
	database    = "member/snap/db"
)

var damages = []damage{
	{"nothing", func(d *damaging) {}},
	{"the database is empty", func(d *damaging) { d.truncate(d.files(database), 0) }},
	{"the database is missing", func(d *damaging) { d.remove(d.files(database)) }},
	{"the database has one page", func(d *damaging) { d.truncate(d.files(database), 4096) }},
	{"the database is cut short", func(d *damaging) { d.truncate(d.files(database), 3*4096) }},
	{"the database is text", func(d *damaging) { d.overwrite(d.files(database), 0, bytes.Repeat([]byte("text"), 4096)) }},
	{"the database is older", func(d *damaging) { d.restore(d.files(database)) }},
	{"pages of the database are zero", func(d *damaging) {
		for _, at := range d.rootPages() {
			d.overwrite(d.files(database), at, make([]byte, 4096))
		}
	}},
	// It begins within a record. An invalid length would end the log instead: see lostEnds.
	{"a sector of the WAL is garbage", func(d *damaging) {
		d.overwrite(d.files(walSegments), d.find("small30"), bytes.Repeat([]byte{0xff}, 400))
	}},
	{"a byte of the WAL is flipped", func(d *damaging) { d.overwrite(d.files(walSegments), d.find("small30"), []byte("X")) }},
	{"the last record is cut off", func(d *damaging) { d.truncate(d.files(walSegments), d.end()-5) }},
	{"zeros behind the last record", func(d *damaging) {
		if !strings.HasPrefix(d.h.Version, "2.") { // etcd 2.3 cannot start with them, later versions can
			d.truncate(d.files(walSegments), d.end()+4096)
		}
	}},
	{"the newest snapshot is garbage", func(d *damaging) { d.garbage(last(d.files(snapFiles))) }},
	{"the newest snapshot is missing", func(d *damaging) { d.remove(last(d.files(snapFiles))) }},
	{"all snapshots are missing", func(d *damaging) { d.remove(d.files(snapFiles)) }},
	{"files that etcd cleans up", func(d *damaging) {
		for _, name := range []string{"snap/db.tmp123", "snap/tmp456", "wal/0.tmp", "wal/x", "snap/0000000000000001.snap.db"} {
			d.garbage([]string{filepath.Join(d.h.DataDir, "member", name)})
		}
	}},
}

// damagedSegments are kinds of damage to a log with several segments.
var damagedSegments = []damage{
	{"nothing, several segments", func(d *damaging) {}},
	{"the first segment is missing", func(d *damaging) { d.remove(d.files(walSegments)[:1]) }},
	{"the first segment is empty", func(d *damaging) { d.truncate(d.files(walSegments)[:1], 0) }},
	{"the first segment has a flipped byte", func(d *damaging) { d.overwrite(d.files(walSegments)[:1], 1<<20, []byte("Y")) }},
	{"all snapshots and the first segment are missing", func(d *damaging) {
		d.remove(d.files(snapFiles))
		d.remove(d.files(walSegments)[:1])
	}},
	{"the newest snapshot is garbage, the others and the first segment are missing", func(d *damaging) {
		files := d.files(snapFiles)
		d.garbage(last(files))
		d.remove(files[:len(files)-1])
		d.remove(d.files(walSegments)[:1])
	}},
}

// lostEnds are logs without their end. The database of an etcd 3 is then ahead of its
// log: etcd 3.6 and 3.7 run, but do not serve.
var lostEnds = []damage{
	{"the last segment is missing", func(d *damaging) { d.remove(last(d.files(walSegments))) }},
	{"the last segment is empty", func(d *damaging) { d.truncate(last(d.files(walSegments)), 0) }},
	{"the last segment ends in a record", func(d *damaging) { d.truncate(last(d.files(walSegments)), 3001) }},
}

// TestDataRolledBack truncates the WAL of a member to a point before what it confirmed
// to the leader. etcd panics. With etcd 3, datadir detects this by the database.
func TestDataRolledBack(t *testing.T) {
	t.Parallel()
	for _, version := range etcds.Some(t.Name()) {
		if strings.HasPrefix(version, "2.") {
			continue
		}
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			k := newKilling(t, version)
			k.founding()
			k.load(k.hosts[0], 70).stop()
			k.lab.WaitHealthy(3, k.hosts...)
			h := without(k.hosts, k.lab.WaitLeader(k.hosts...))[0] // a new leader would not know its log
			h.Stop()                                               // after a kill, the database may lack the last entries too
			k.read(h)
			d := &damaging{t: t, lab: k.lab, h: h}
			d.truncate(d.files(walSegments), d.end()/2)
			disk, err := datadir.Read(h.DataDir, "")
			if err != nil || disk.State != joiner.DiskDamaged || !strings.Contains(disk.Detail, "has lost its end") {
				t.Errorf("read as %+v, %v", disk, err)
			}
			k.start(h)
			if code := h.WaitExit(); code == 0 || !strings.Contains(h.Log(), "is out of range [lastIndex(") {
				t.Errorf("etcd ended with %d", code)
			}
		})
	}
}

func newDamaging(t *testing.T, lab *cluster.Lab, version string) *damaging {
	return &damaging{t: t, lab: lab, h: lab.Host(version)}
}

// makeData lets etcd write a log and several snapshots, and kills it.
func (d *damaging) makeData(keys int, value string, count int) {
	d.count = fmt.Sprintf("--snapshot-count=%d", count)
	d.h.Start(append(d.h.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(d.h), d.count)...)
	d.lab.WaitHealthy(1, d.h)
	d.h.Stop()
	d.old = d.h.DataDir + ".old"
	d.copy(d.h.DataDir, d.old)
	d.h.Start(append(d.h.IdentityFlags(), d.count)...)
	d.lab.WaitHealthy(1, d.h)
	for i := range keys {
		d.h.Put("large", value)
		d.h.Put(fmt.Sprint("small", i), "value")
	}
	d.h.Kill()
}

// tryAll checks that at least some kinds of damage are fatal for etcd. Otherwise the test
// would prove little. If -run selects single kinds, it cannot tell.
func (d *damaging) tryAll(list []damage, fatal int) {
	d.t.Helper()
	var tried, died int
	for _, c := range list {
		d.t.Run(c.name, func(t *testing.T) {
			tried++
			if d.try(t, c) {
				died++
			}
		})
	}
	if tried == len(list) && died < fatal {
		d.t.Errorf("only %d kinds of damage were fatal for etcd, want %d", died, fatal)
	}
}

// try damages a copy of the data, reads it, and starts etcd on it.
func (d *damaging) try(t *testing.T, c damage) (died bool) {
	sound := d.h.DataDir + ".sound"
	d.copy(d.h.DataDir, sound)
	defer func() {
		if err := errors.Join(os.RemoveAll(d.h.DataDir), os.Rename(sound, d.h.DataDir)); err != nil {
			t.Fatal(err)
		}
	}()
	c.do(d)
	disk, err := datadir.Read(d.h.DataDir, "")
	if err != nil {
		t.Fatal(err)
	}
	died = d.dies()
	if (disk.State == joiner.DiskDamaged) != died || disk.State == joiner.DiskFresh {
		t.Errorf("etcd %s fails to start: %v, but datadir reports %s %s", d.h.Version, died, disk.State, disk.Detail)
	}
	return died
}

// dies starts etcd and reports whether it ends instead of serving. With a database that is
// ahead of the log, etcd 3.6 and 3.7 run and never serve: that counts, too.
func (d *damaging) dies() bool {
	unpublished := func() int { return strings.Count(d.h.Log(), "failed to publish local member") }
	before := unpublished()
	d.h.Start(append(d.h.IdentityFlags(), d.count)...)
	useless := func() bool { return !d.h.Running() || unpublished() > before+1 }
	d.lab.WaitFor("etcd to serve, or to end", func(ctx context.Context) error {
		err := cluster.CheckHealthy(ctx, 1, d.h)
		if useless() {
			return nil
		}
		return err
	})
	died := useless()
	d.h.Kill()
	return died
}

func (d *damaging) copy(from, to string) {
	d.t.Helper()
	if out, err := exec.Command("cp", "-a", from, to).CombinedOutput(); err != nil {
		d.t.Fatalf("copy %s: %v: %s", from, err, out)
	}
}

// files returns the files that match a pattern, sorted. An etcd 2.3 has no database.
func (d *damaging) files(pattern string) []string {
	d.t.Helper()
	list, err := filepath.Glob(filepath.Join(d.h.DataDir, pattern))
	if err != nil || len(list) == 0 && pattern != database {
		d.t.Fatalf("files %s: %q, %v", pattern, list, err)
	}
	return list
}

func last(list []string) []string { return list[len(list)-1:] }

func (d *damaging) remove(files []string) {
	d.each(files, os.Remove)
}

func (d *damaging) truncate(files []string, size int64) {
	d.each(files, func(file string) error { return os.Truncate(file, size) })
}

func (d *damaging) garbage(files []string) {
	d.each(files, func(file string) error { return os.WriteFile(file, []byte("garbage"), 0o600) })
}

func (d *damaging) overwrite(files []string, at int64, content []byte) {
	d.each(files, func(file string) error {
		f, err := os.OpenFile(file, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		_, err = f.WriteAt(content, at)
		return errors.Join(err, f.Close())
	})
}

// restore replaces files with their copies from an early point.
func (d *damaging) restore(files []string) {
	d.each(files, func(file string) error {
		d.remove([]string{file})
		d.copy(d.old+strings.TrimPrefix(file, d.h.DataDir), file)
		return nil
	})
}

func (d *damaging) each(files []string, do func(string) error) {
	d.t.Helper()
	for _, file := range files {
		if err := do(file); err != nil {
			d.t.Fatal(err)
		}
	}
}

// find returns the position of a text in the first segment.
func (d *damaging) find(text string) int64 {
	d.t.Helper()
	at := bytes.Index(d.read(d.files(walSegments)[0]), []byte(text))
	if at < 0 {
		d.t.Fatalf("the WAL does not contain %q", text)
	}
	return int64(at)
}

// end returns the end of the first segment without its trailing zeros.
func (d *damaging) end() int64 {
	return int64(len(bytes.TrimRight(d.read(d.files(walSegments)[0]), "\x00")))
}

// rootPages returns the positions of the current and earlier root pages of the
// database.
func (d *damaging) rootPages() (list []int64) {
	for _, file := range d.files(database) {
		b := d.read(file)
		for at := 2 * 4096; at < len(b); at += 4096 {
			if bytes.Contains(b[at:min(at+4096, len(b))], []byte("members_removed")) {
				list = append(list, int64(at))
			}
		}
	}
	return list
}

func (d *damaging) read(file string) []byte {
	d.t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		d.t.Fatal(err)
	}
	return b
}
