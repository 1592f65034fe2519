package recovery

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/internal/command/snapshot"
)

// sharedDisk is a directory in which several clusters save their snapshots.
type sharedDisk struct {
	*scenario.Scenario
	dir string
}

func (d sharedDisk) save(h *cluster.Host, more ...string) (file string) {
	d.Helper()
	h.Put("key", "a new revision")
	return strings.TrimSpace(d.run(0, d.SnapshotArgs(h, d.dir, more...)...).Stdout)
}

func (d sharedDisk) run(code int, args ...string) cluster.Result {
	d.Helper()
	r := d.Lab.Elastic(args...)
	if r.Code != code {
		d.Fatalf("want exit status %d: %s", code, r)
	}
	return r
}

// checked returns the file that snapshot check has chosen.
func (d sharedDisk) checked(args ...string) string {
	d.Helper()
	var result snapshot.Checked
	r := d.run(0, append([]string{"snapshot", "check", "-o=json"}, args...)...)
	d.failOn(json.Unmarshal([]byte(r.Stdout), &result))
	return result.File
}

func (d sharedDisk) wantLatest(file string, more ...string) {
	d.Helper()
	if got := d.checked(append([]string{d.dir}, more...)...); got != file {
		d.Errorf("the latest snapshot is %s, want %s", got, file)
	}
}

func (d sharedDisk) wantCandidates(one, other string) {
	d.Helper()
	r := d.run(78, "snapshot", "check", d.dir)
	var files []string
	for _, line := range regexp.MustCompile(`(?m) snapshot check (\S.*)$`).FindAllStringSubmatch(r.Stderr, -1) {
		files = append(files, d.checked(strings.Fields(line[1])...))
	}
	if !slices.Contains(files, one) || !slices.Contains(files, other) {
		d.Errorf("the printed commands read %q, want the candidates %s and %s: %s", files, one, other, r)
	}
}

func (d sharedDisk) timelineOf(file string) string {
	d.Helper()
	var list snapshot.List
	r := d.run(0, "snapshot", "list", "-o=json", d.dir)
	err := json.Unmarshal([]byte(r.Stdout), &list)
	for _, s := range list.Snapshots {
		if s.File == file && s.Timeline != nil {
			return string(*s.Timeline)
		}
	}
	d.Fatalf("%s has no timeline (%v): %s", file, err, r)
	return ""
}

// TestLatestSnapshotAfterRestore: a snapshot that the operator has passed over does not come back, and a host does not
// take that of its neighbour.
func TestLatestSnapshotAfterRestore(t *testing.T) {
	util, err := etcds.Etcdutl()
	if err != nil {
		t.Fatal(err)
	}

	d := sharedDisk{scenario.New(t, 1), t.TempDir()}
	h, neighbour := d.Lab.Host("3.6"), d.Lab.Host("3.6")
	restore := func(from string) cluster.Result {
		h.Stop()
		r := d.Command("restore", h, "--yes", "--etcdutl="+util, from).Wait()
		d.WantExit(r, 0, "restore-done")
		return r
	}

	d.Bootstrap(h)
	good, bad := d.save(h), d.save(h)
	d.wantLatest(bad)
	restore(good)
	d.wantLatest(good)
	d.Boot(scenario.ResumeReasons, h)
	d.Lab.WaitHealthy(1, h)
	own := d.save(h)
	d.wantLatest(own)

	bootstrapCompacting(d.Scenario, neighbour)
	d.wantCandidates(own, d.save(neighbour))
	d.wantLatest(own, "--timeline="+d.timelineOf(own))
	if r := restore(d.dir); !strings.Contains(r.Stderr, `restoring the snapshot "`+own) {
		t.Errorf("want %s: %s", own, r)
	}
}

// TestTimelinesWithOneClusterID: neither a cluster whose disk was set back nor a new one at the same address deletes or
// hides the earlier snapshots.
func TestTimelinesWithOneClusterID(t *testing.T) {
	d := sharedDisk{scenario.New(t, 1), t.TempDir()}
	h, image := d.Lab.Host("3.6"), t.TempDir()
	whileStopped := func(change func() error) {
		h.Stop()
		if err := change(); err != nil {
			t.Fatal(err)
		}
		bootstrapCompacting(d.Scenario, h)
	}

	bootstrapCompacting(d.Scenario, h)
	d.save(h)
	whileStopped(func() error { return os.CopyFS(image, os.DirFS(h.DataDir)) })
	for range 5 {
		h.Put("key", "will be lost")
	}

	first := d.save(h)
	whileStopped(func() error { h.Wipe(); return os.CopyFS(h.DataDir, os.DirFS(image)) })
	reverted := d.save(h, "--keep=1")
	d.wantCandidates(first, reverted)

	whileStopped(func() error { h.Wipe(); return nil })
	for range 20 {
		h.Put("key", "of a new cluster")
	}

	d.wantCandidates(first, d.save(h, "--keep=1"))
}

// TestRecoveryStartsTimeline: the recovered cluster's snapshots succeed the old ones without a question.
func TestRecoveryStartsTimeline(t *testing.T) {
	d := sharedDisk{scenario.New(t, 2), t.TempDir()}
	hosts := d.Lab.Hosts(2, "3.6")
	d.Bootstrap(hosts...)
	before := d.save(hosts[0])
	hosts[0].Put("key", "the survivor is ahead of the snapshot")
	hosts[0].Stop()
	hosts[1].Kill()
	l := &scenario.QuorumLoss{Scenario: d.Scenario, Hosts: hosts, Survivor: hosts[0], Survivors: hosts[:1]}
	l.MakePlan()
	l.Recover()
	after := d.save(hosts[0], "--keep=1")
	d.wantLatest(after)
	if d.timelineOf(before) == d.timelineOf(after) {
		t.Error("the recovery has kept the timeline")
	}
}
