package datadir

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

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestDamagedData damages the data of real etcds in many ways. datadir must report
// damage if and only if etcd fails to start.
func TestDamagedData(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			d := newDamaging(t, cluster.New(t), version)
			makeData(d, 70, "value", 20)
			if !strings.HasPrefix(version, "2.") { // etcd preallocates 64 MB for the WAL, and each case copies it
				truncate(d, d.Files(scenario.WALSegments), 1<<20)
			}
			tryAll(d, slices.Concat(leftovers, damagedDatabases, damagedLogs))
		})
	}
}

// TestDamagedSegments does the same with logs of several segments.
func TestDamagedSegments(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name()) {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			d := newDamaging(t, cluster.New(t), version)
			makeData(d, 75, strings.Repeat("x", 1<<20), 20) // the newest snapshot is in the second segment
			tryAll(d, damagedSegments)
		})
	}
}

func newDamaging(t *testing.T, lab *cluster.Lab, version string) *scenario.DataDamager {
	return &scenario.DataDamager{T: t, Lab: lab, Host: lab.Host(version)}
}

// makeData lets etcd write a log and several snapshots.
func makeData(d *scenario.DataDamager, keys int, value string, count int) {
	d.SnapshotCount = fmt.Sprintf("--snapshot-count=%d", count)
	d.Host.Start(append(d.Host.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(d.Host), d.SnapshotCount)...)
	d.Lab.WaitHealthy(1, d.Host)
	d.Host.Stop()
	d.Old = d.Host.DataDir + ".old"
	copyData(d, d.Host.DataDir, d.Old)
	d.Host.Start(append(d.Host.IdentityFlags(), d.SnapshotCount)...)
	d.Lab.WaitHealthy(1, d.Host)
	for i := range keys {
		d.Host.Put("large", value)
		d.Host.Put(fmt.Sprint("small", i), "value")
	}

	d.Host.Stop() // after a kill, how much of the data is in the database would be left to chance
}

func tryAll(d *scenario.DataDamager, list []damage) {
	minor := etcds.Minor(d.Host.Version)
	sound := d.Host.DataDir + ".sound"
	rename(d, d.Host.DataDir, sound)
	for _, c := range list {
		if c.on != nil && !slices.Contains(c.on, minor) {
			continue
		}
		if slices.Contains(c.toleratedBy, minor) {
			c.refusal = ""
		}
		d.T.Run(c.name, func(t *testing.T) {
			d.Each([]string{d.Host.DataDir}, os.RemoveAll)
			copyData(d, sound, d.Host.DataDir)
			c.do(d)
			wantVerdict(d, t, c)
			wantOutcome(d, t, c)
		})
	}
}

func wantVerdict(d *scenario.DataDamager, t *testing.T, c damage) {
	release, err := joiner.ParseRelease(d.Host.Version)
	if err != nil {
		t.Fatal(err)
	}

	disk, err := (&datadir.Reader{Etcd: release.Version}).Read(d.Host.DataDir, "")
	if err != nil || (disk.State == joiner.DiskDamaged) != (c.refusal != "") || !strings.Contains(disk.Detail, c.refusal) {
		t.Errorf("datadir reports %s %q (%v), want the refusal %q", disk.State, disk.Detail, err, c.refusal)
	}

	if (disk.Warning != "") != (c.warning != "") || !strings.Contains(disk.Warning, c.warning) {
		t.Errorf("datadir warns %q, want %q", disk.Warning, c.warning)
	}

	if disk.State == joiner.DiskData {
		if _, err := datadir.ReadSurvivor(d.Host.DataDir, ""); err != nil {
			t.Errorf("as a survivor: %v", err)
		}
	}
}

// wantOutcome starts etcd, which must exit if and only if the data is refused.
func wantOutcome(d *scenario.DataDamager, t *testing.T, c damage) {
	before := len(d.Host.Log())
	d.Host.Start(append(d.Host.IdentityFlags(), d.SnapshotCount, "--heartbeat-interval=10", "--election-timeout=100")...)
	defer d.Host.Kill()
	err := cluster.TryWaitFor(time.Minute, "etcd to serve", func(ctx context.Context) error {
		if begun, _ := filepath.Glob(path(d, scenario.WALSegments)); c.startsNewLog && len(begun) > 0 {
			return nil
		}
		return cluster.CheckHealthy(ctx, 1, d.Host)
	})

	switch {
	case c.refusal == "" && err != nil:
		log := d.Host.Log()[before:]
		t.Fatalf("%v: %s", err, log[max(0, len(log)-3000):])
	case c.refusal != "" && d.Host.Running() && (err != nil || !c.startsNewLog):
		t.Errorf("etcd %s does not exit on data that is refused (%v)", d.Host.Version, err)
	}
}

func path(d *scenario.DataDamager, name string) string { return filepath.Join(d.Host.DataDir, name) }

func mkdir(d *scenario.DataDamager, name string) {
	d.Each([]string{path(d, name)}, func(dir string) error { return os.Mkdir(dir, 0o700) })
}

func rename(d *scenario.DataDamager, from, to string) {
	d.Each([]string{from}, func(file string) error { return os.Rename(file, to) })
}

func write(d *scenario.DataDamager, file string, content []byte) {
	d.Each([]string{file}, func(file string) error {
		return errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, content, 0o600))
	})
}

func copyData(d *scenario.DataDamager, from, to string) {
	d.T.Helper()
	if out, err := exec.Command("cp", "-a", from, to).CombinedOutput(); err != nil {
		d.T.Fatalf("copy %s: %v: %s", from, err, out)
	}
}

func last(list []string) []string { return list[len(list)-1:] }

func remove(d *scenario.DataDamager, files []string) {
	d.Each(files, os.Remove)
}

func truncate(d *scenario.DataDamager, files []string, size int64) {
	d.Each(files, func(file string) error { return os.Truncate(file, size) })
}

func garbage(d *scenario.DataDamager, files []string) {
	for _, file := range files {
		write(d, file, []byte("garbage"))
	}
}

// restore replaces files with the older copies in d.Old.
func restore(d *scenario.DataDamager, files []string) {
	d.Each(files, func(file string) error {
		remove(d, []string{file})
		copyData(d, d.Old+strings.TrimPrefix(file, d.Host.DataDir), file)
		return nil
	})
}

// find returns the position of a text in the first segment.
func find(d *scenario.DataDamager, text string) int64 {
	d.T.Helper()
	at := bytes.Index(read(d, d.Files(scenario.WALSegments)[0]), []byte(text))
	if at < 0 {
		d.T.Fatalf("the WAL does not contain %q", text)
	}
	return int64(at)
}

// end returns the end of the first segment without its trailing zeros.
func end(d *scenario.DataDamager) int64 {
	return int64(len(bytes.TrimRight(read(d, d.Files(scenario.WALSegments)[0]), "\x00")))
}

func read(d *scenario.DataDamager, file string) []byte {
	d.T.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		d.T.Fatal(err)
	}
	return b
}
