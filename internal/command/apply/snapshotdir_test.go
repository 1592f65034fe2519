package apply

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/joiner"
)

// hookedHost is a root directory with the records of some hooks.
type hookedHost struct {
	*testing.T
	root string
}

func newHookedHost(t *testing.T, units ...string) hookedHost {
	h := hookedHost{t, t.TempDir()}
	for _, unit := range units {
		h.must(hookstate.HookFileOf(h.root, unit).Save(hookstate.Hook{}, false))
	}
	return h
}

func (h hookedHost) must(errs ...error) {
	h.Helper()
	if err := errors.Join(errs...); err != nil {
		h.Error(err)
	}
}

func (h hookedHost) history() string { return filepath.Join(h.root, statedir.DefaultHistoryDir) }

func (h hookedHost) recordMember(unit string, cluster joiner.ID) {
	p := joiner.Policy{DataDir: filepath.Join(h.root, unit)}
	h.must(statedir.ReadLastStart(h.history(), unit, p).Save(true),
		statedir.PeersFileOf(h.history(), p.DataDir).Save(statedir.Peers{Cluster: cluster}))
}

func (h hookedHost) saveSnapshot(cluster joiner.ID) {
	dir, name := filepath.Join(h.root, backup.DefaultDir), snapdir.Name{At: time.Now(), Cluster: cluster, Revision: 1}
	h.must(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, name.String()), []byte("db"), 0o600))
}

// start reports whether the unit has a directory of its own afterwards.
func (h hookedHost) start(unit string) bool {
	c := &Command{HostRoot: h.root, HistoryDir: h.history(), Log: logrus.New(), hook: &conffile.HookStart{Unit: unit}}
	target := &etcdunit.Target{Name: unit}
	defer c.lockFirstStart(target)()
	h.must(c.recordSnapshotPlace(h.Context(), target, conffile.ReadHost(h.root)))
	return statedir.ReadSnapshotPlace(h.root, unit) == statedir.InOwnDir
}

func TestSnapshotPlace(t *testing.T) {
	const usual, events = "etcd.service", "events.service"
	for name, c := range map[string]struct {
		prepare func(hookedHost)
		unit    string
		wantOwn bool
	}{
		"the usual unit, beside a new one": {func(hookedHost) {}, usual, false},
		"a unit that is faster than that":  {func(hookedHost) {}, events, true},
		"the usual unit, added later":      {func(h hookedHost) { h.recordMember(events, 2) }, usual, true},
		"beside the snapshots of a member": {func(h hookedHost) {
			h.recordMember(usual, 1)
			h.saveSnapshot(1)
		}, events, true},
		"after an upgrade": {func(h hookedHost) {
			h.recordMember(usual, 1)
			h.recordMember(events, 2)
			h.must(hookstate.Owner{Unit: usual, Scope: hookstate.All}.Save(h.root))
		}, events, false},
		"reinstalled, with a shared directory": {func(h hookedHost) { h.saveSnapshot(2) }, events, false},
		"likewise, once the other is restored": {func(h hookedHost) {
			h.recordMember(usual, 1)
			h.saveSnapshot(1)
			h.saveSnapshot(2)
		}, events, false},
		"reinstalled, with its own directory": {func(h hookedHost) {
			h.saveSnapshot(1)
			h.must(os.Mkdir(filepath.Join(h.root, backup.DirOfUnit(events)), 0o700))
		}, events, true},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHookedHost(t, usual, events)
			c.prepare(h)
			for range 2 {
				if got := h.start(c.unit); got != c.wantOwn {
					t.Errorf("%s has its own directory: %t, want %t", c.unit, got, c.wantOwn)
				}
			}
		})
	}
}

func TestUnitsThatStartTogetherAreSeparated(t *testing.T) {
	for range 10 {
		h := newHookedHost(t, "a.service", "b.service")
		var aHasOwn, bHasOwn bool
		var starts sync.WaitGroup
		starts.Go(func() { aHasOwn = h.start("a.service") })
		starts.Go(func() { bHasOwn = h.start("b.service") })
		starts.Wait()
		if aHasOwn == bHasOwn {
			t.Fatalf("both units have their own directory: %t, want exactly one to have it", aHasOwn)
		}
	}
}
