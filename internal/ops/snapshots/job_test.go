package snapshots

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
)

// saveAfterWrite saves a snapshot with a revision of its own.
func (m member) saveAfterWrite(saver func(*Job) backup.Saver) {
	m.etcd.Write("/a=1")
	h, job := m.Host, m.job()
	own := prepareMember(m.Context(), h.Settings(), m.Observation(), h.Store)
	must(saver(job).SaveCopy(m.Context(), must(runningCopy(h.Client(), nil, own))))
}

func (m member) byHand(j *Job) backup.Saver { return j.saverOn(*m.config) }

func (m member) kinds() string {
	count := map[snapcatalog.Kind]int{}
	for _, s := range m.saved(m.config.Dir) {
		count[s.Kind]++
	}
	return fmt.Sprint(count)
}

func TestDirectoryKeepsEachKind(t *testing.T) {
	m := newMember(t)
	m.config.Keep = 4
	for _, saver := range []func(*Job) backup.Saver{
		func(j *Job) backup.Saver {
			j.IsScheduled = true
			return j.saverOn(*m.config)
		},
		m.byHand,
		(*Job).BeforeRemoval,
		(*Job).BeforeUpgrade,
		(*Job).BeforeCompaction,
		func(j *Job) backup.Saver { return (&Last{Job: j}).saver(j.Dir, "") },
	} {
		for range 8 {
			m.saveAfterWrite(saver)
		}
	}

	if got := m.kinds(); got != "map[compaction:7 daily:4 manual:4 power-off:3 removal:3 upgrade:4]" {
		t.Errorf("got %s", got)
	}
}

func TestManualSnapshotBesideOneOfAnOlderRelease(t *testing.T) {
	for timerEnabled, want := range map[time.Time]string{{}: "map[manual:1]", time.Now(): "map[:1 manual:1]"} {
		m := newMember(t)
		m.config.Keep, m.config.TimerEnabled = 1, timerEnabled
		m.saveAfterWrite(func(j *Job) backup.Saver { return backup.Saver{Dir: j.Dir, Keep: 1} })
		m.saveAfterWrite(m.byHand)
		if got := m.kinds(); got != want {
			t.Errorf("the timer was enabled at %s: got %s, want %s", timerEnabled, got, want)
		}
	}
}

func TestWhichHostExpectsItsDirectory(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Finder)
		want   bool
	}{
		"nothing is set up":    {func(*Finder) {}, false},
		"the timer is enabled": {func(f *Finder) { f.Settings.Backup.TimerEnabled = time.Now() }, true},
		"frequent snapshots":   {func(f *Finder) { f.Config.Every = "auto" }, true},
		"a directory is named": {func(f *Finder) { f.Config.Dir = "/srv" }, true},
		"one was saved there":  {func(f *Finder) { recordUse(f.Settings, f.Settings.Backup.Dir) }, true},
		"one was saved beside": {func(f *Finder) { recordUse(f.Settings, filepath.Dir(f.Settings.Backup.Dir)) }, false},
	} {
		var f Finder
		f.Settings.HistoryDir, f.Settings.Backup.Dir = t.TempDir(), t.TempDir()
		c.change(&f)
		must(0, os.Remove(f.Settings.Backup.Dir))
		if got := f.ExpectsDir(); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
