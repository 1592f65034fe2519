package statedir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// The sample is never rewritten.
func TestLastStartSample(t *testing.T) {
	m := ReadLastStart("testdata", "etcd.service", joiner.Policy{DataDir: "/var/lib/etcd/default"}).Moved
	if m == nil || m.DataDir != "/var/lib/etcd/default" || m.WALDir != "/ssd/wal" {
		t.Errorf("without the WAL dir: %+v", m)
	}
	if m := ReadLastStart("testdata", "etcd.service", joiner.Policy{DataDir: "/var/lib/etcd/default/", WALDir: "/ssd/wal"}).Moved; m != nil {
		t.Errorf("at the same paths: %+v", m)
	}
}

func TestRecallStart(t *testing.T) {
	type member struct{ unit, url string }
	unit, script := member{"etcd.service", "http://a:2380"}, member{"", "http://a:2380"}
	for name, c := range map[string]struct {
		last, now       member
		had, has, moved bool // data in the old directory, at the last start and now
		dir             string
	}{
		"another path":              {unit, unit, true, true, true, "new"},
		"the old disk is not there": {unit, unit, true, false, true, "new"},
		"a new address, too":        {unit, member{unit.unit, "http://b:2380"}, true, true, true, "new"},
		"etcd made the data":        {unit, unit, false, true, true, "new"},
		"etcd never started":        {unit, unit, false, false, false, "new"},
		"a lost disk":               {unit, unit, true, false, false, "old"},
		"a lost disk behind a link": {unit, unit, true, false, false, "link"},
		"another unit":              {unit, member{"etcd@b.service", unit.url}, true, true, false, "new"},
		"a script":                  {script, script, true, true, true, "new"},
		"a script that cleaned up":  {script, script, true, false, false, "new"},
		"another script":            {script, member{"", "http://a:2480"}, true, true, false, "new"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			must(t, os.MkdirAll("old/member/wal", 0o700))
			must(t, os.Symlink("old", "link"))
			must(t, ReadLastStart("state", c.last.unit, joiner.Policy{DataDir: "old", PeerURLs: []string{c.last.url}}).Save(c.had))
			if c.has {
				must(t, os.WriteFile("old/member/wal/0000000000000000-0000000000000000.wal", nil, 0o600))
			}
			m := ReadLastStart("state", c.now.unit, joiner.Policy{DataDir: c.dir, PeerURLs: []string{c.now.url}}).Moved
			if (m != nil) != c.moved || m != nil && (!filepath.IsAbs(m.DataDir) || !filepath.IsAbs(m.File)) {
				t.Errorf("%+v, want moved: %t", m, c.moved)
			}
		})
	}
}

// firstStart is a host whose first start has been recorded, with the data directory "old".
type firstStart struct{ StartFile }

func (firstStart) createLog() error {
	return errors.Join(os.MkdirAll("old/member/wal", 0o700), os.WriteFile("old/member/wal/0-0.wal", nil, 0o600))
}

func (firstStart) moveData() error { return os.Rename("old", "moved") }

func (firstStart) emptyDataDir() error { return os.Rename("old/member", "moved") }

func (firstStart) recordPeers() error { return PeersFileOf("state", "old").Save(Peers{Cluster: 7}) }

func (firstStart) recordBootstrap() error {
	return datadir.WriteRecord("old", "", joiner.BootstrapRecord{Token: "token", MemberID: 1, WALMarker: true})
}

func (h firstStart) removeRecord() error { return os.Remove(string(h.StartFile)) }

func (h firstStart) seeRunning() error { return h.SaveRunning("old", "") }

func (h firstStart) seeAnotherEtcd() error { return h.SaveRunning("typo", "") }

func TestWrongPathAfterTheFirstStart(t *testing.T) {
	type steps []func() error
	h := firstStart{StartFileOf("state", "etcd.service")}
	for name, c := range map[string]struct {
		steps             steps
		isOneshot, refuse bool
	}{
		"etcd has served":          {steps: steps{h.createLog, h.SaveCreatedData, h.moveData}, refuse: true},
		"maintain has seen it":     {steps: steps{h.createLog, h.seeRunning, h.moveData}, refuse: true},
		"adopted":                  {steps: steps{h.removeRecord, h.createLog, h.seeRunning, h.moveData}, refuse: true},
		"an earlier release":       {steps: steps{h.createLog, h.recordPeers, h.moveData}, refuse: true},
		"flags of another etcd":    {steps: steps{h.createLog, h.seeAnotherEtcd, h.moveData}, refuse: true},
		"etcd has failed":          {steps: steps{h.recordBootstrap, h.SaveCreatedData}},
		"failed, and cleaned up":   {steps: steps{h.recordBootstrap, h.moveData}},
		"the printed way out":      {steps: steps{h.createLog, h.recordPeers, h.removeRecord, h.SaveCreatedData}},
		"oneshot, moved":           {steps: steps{h.createLog, h.moveData}, isOneshot: true, refuse: true},
		"oneshot, emptied":         {steps: steps{h.recordBootstrap, h.emptyDataDir}, isOneshot: true, refuse: true},
		"oneshot, etcd has failed": {steps: steps{h.recordBootstrap}, isOneshot: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			must(t, os.Mkdir("old", 0o700))
			must(t, ReadLastStart("state", "etcd.service", joiner.Policy{DataDir: "old"}).Save(false))
			for _, step := range c.steps {
				must(t, step())
			}

			next := joiner.Policy{DataDir: "typo", Promotes: !c.isOneshot}
			if got := ReadLastStart("state", "etcd.service", next).Moved; (got != nil) != c.refuse {
				t.Errorf("Moved = %+v, want a refusal: %t", got, c.refuse)
			}
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestIsChecked(t *testing.T) {
	read := func() LastStart { return ReadLastStart("state", "etcd.service", joiner.Policy{DataDir: "data"}) }
	events := map[string]func() error{
		"create":      func() error { return read().Save(false) },
		"resume":      func() error { return read().Save(true) },
		"alone":       func() error { return read().WithoutQuorum().Save(true) },
		"equal-hash":  func() error { return read().File().SaveChecked(true) },
		"detach":      func() error { return read().File().SaveChecked(false) },
		"see-running": func() error { return read().File().SaveRunning("data", "") },
		"old-release": func() error {
			return atomicfile.WriteJSON(string(read().File()), startRecord{DataDir: absolute("data"), HadData: true}, publicMode)
		},
	}

	for story, want := range map[string]bool{
		"":                               false,
		"equal-hash":                     false,
		"create":                         true,
		"create resume":                  true,
		"create alone":                   false,
		"create alone resume":            false,
		"create alone equal-hash":        true,
		"create alone equal-hash resume": true,
		"create old-release resume":      false,
		"create detach resume":           false,
		"see-running resume":             false,
		"see-running equal-hash":         true,
	} {
		t.Run(story, func(t *testing.T) {
			t.Chdir(t.TempDir())
			for event := range strings.FieldsSeq(story) {
				must(t, events[event]())
			}
			if got := read().IsChecked; got != want {
				t.Errorf("IsChecked is %t, want %t", got, want)
			}
		})
	}
}

func TestHostWithoutHistoryIsNeverChecked(t *testing.T) {
	read := func() LastStart {
		return ReadLastStart(HistoryDir(NoHistory), "etcd.service", joiner.Policy{DataDir: "data"})
	}
	must(t, read().Save(false))
	must(t, read().File().SaveChecked(true))
	if read().IsChecked {
		t.Error("IsChecked is true")
	}
}
