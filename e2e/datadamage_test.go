package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/timelimit"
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
			if !strings.HasPrefix(version, "2.") { // each case copies it, and 64 MB are allocated
				d.truncate(d.files(walSegments), 1<<20)
			}
			d.tryAll(slices.Concat(leftovers, damagedDatabases, damagedLogs))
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
			d.makeData(75, strings.Repeat("x", 1<<20), 20) // the newest snapshot is in the second segment
			d.tryAll(damagedSegments)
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

func newDamaging(t *testing.T, lab *cluster.Lab, version string) *damaging {
	return &damaging{t: t, lab: lab, h: lab.Host(version)}
}

// makeData lets etcd write a log and several snapshots.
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
	d.h.Stop() // after a kill, it would be left to chance how much the database has
}

func (d *damaging) tryAll(list []damage) {
	minor := etcds.Minor(d.h.Version)
	sound := d.h.DataDir + ".sound"
	d.rename(d.h.DataDir, sound)
	for _, c := range list {
		if c.on != nil && !slices.Contains(c.on, minor) {
			continue
		}
		if slices.Contains(c.spares, minor) {
			c.refusal = ""
		}
		d.t.Run(c.name, func(t *testing.T) {
			d.each([]string{d.h.DataDir}, os.RemoveAll)
			d.copy(sound, d.h.DataDir)
			c.do(d)
			d.wantVerdict(t, c)
			d.wantOutcome(t, c)
		})
	}
}

func (d *damaging) wantVerdict(t *testing.T, c damage) {
	release, err := joiner.ParseRelease(d.h.Version)
	if err != nil {
		t.Fatal(err)
	}
	disk, err := (&datadir.Reader{Etcd: release.Version}).Read(d.h.DataDir, "")
	if err != nil || (disk.State == joiner.DiskDamaged) != (c.refusal != "") || !strings.Contains(disk.Detail, c.refusal) {
		t.Errorf("datadir reports %s %q (%v), want the refusal %q", disk.State, disk.Detail, err, c.refusal)
	}
	if (disk.Warning != "") != (c.warning != "") || !strings.Contains(disk.Warning, c.warning) {
		t.Errorf("datadir warns %q, want %q", disk.Warning, c.warning)
	}
	if disk.State == joiner.DiskData {
		if _, err := datadir.ReadSurvivor(d.h.DataDir, ""); err != nil {
			t.Errorf("as a survivor: %v", err)
		}
	}
}

// wantOutcome starts etcd, which must end if and only if the data is refused.
func (d *damaging) wantOutcome(t *testing.T, c damage) {
	before := len(d.h.Log())
	d.h.Start(append(d.h.IdentityFlags(), d.count, "--heartbeat-interval=10", "--election-timeout=100")...)
	defer d.h.Kill()
	err := cluster.TryWaitFor(time.Minute, "etcd to serve", func(ctx context.Context) error {
		if begun, _ := filepath.Glob(d.path(walSegments)); c.forgets && len(begun) > 0 {
			return nil
		}
		return cluster.CheckHealthy(ctx, 1, d.h)
	})
	switch {
	case c.refusal == "" && err != nil:
		log := d.h.Log()[before:]
		timelimit.Test(t).Fatalf("%v: %s", err, log[max(0, len(log)-3000):])
	case c.refusal != "" && d.h.Running() && (err != nil || !c.forgets):
		t.Errorf("etcd %s does not end on data that is refused (%v)", d.h.Version, err)
	}
}

func (d *damaging) path(name string) string { return filepath.Join(d.h.DataDir, name) }

func (d *damaging) mkdir(name string) {
	d.each([]string{d.path(name)}, func(dir string) error { return os.Mkdir(dir, 0o700) })
}

func (d *damaging) rename(from, to string) {
	d.each([]string{from}, func(file string) error { return os.Rename(file, to) })
}

func (d *damaging) write(file string, content []byte) {
	d.each([]string{file}, func(file string) error {
		return errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, content, 0o600))
	})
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
	for _, file := range files {
		d.write(file, []byte("garbage"))
	}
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

func (d *damaging) read(file string) []byte {
	d.t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		d.t.Fatal(err)
	}
	return b
}
