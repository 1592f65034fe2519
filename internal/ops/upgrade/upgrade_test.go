package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func minor(n int64) joiner.Version { return joiner.Version{Major: 3, Minor: n} }

// TestProcedure checks that no step runs before all hosts are ready and the snapshot is saved, and that nothing runs
// after a failure.
func TestProcedure(t *testing.T) {
	all := []string{"guard 3.5 3.6.16", "agree 3.5 3.6.16", "save", "await 3.4", "carry 3.5 3.6.16", "await 3.5", "carry 3.6 3.6.16", "await 3.6"}
	goal, _ := ParseGoal("3.6.16")
	for fails := range len(all) + 1 {
		var done []string
		do := func(what string) error {
			if done = append(done, what); len(done) == fails+1 {
				return errors.New(what)
			}
			return nil
		}
		ordered := func(what string) func(context.Context, rollout.Task) error {
			return func(_ context.Context, t rollout.Task) error {
				return errors.Join(t.Validate(), do(what+" "+t.Version+" "+t.Goal))
			}
		}
		err := procedure{
			guard: ordered("guard"), checkAll: ordered("agree"), runTask: ordered("carry"),
			save:         func(context.Context) error { return do("save") },
			awaitVersion: func(_ context.Context, v joiner.Version) error { return do("await " + v.String()) },
		}.run(t.Context(), minor(4), minor(5), goal)
		if want := all[:min(fails+1, len(all))]; !slices.Equal(done, want) || (err == nil) != (fails == len(all)) {
			t.Errorf("got %q, %v; want %q", done, err, want)
		}
	}
}

// TestFillLog checks that fillLog writes only until the snapshot is saved, survives a failure, and eventually gives
// up.
func TestFillLog(t *testing.T) {
	for count, want := range map[int64]int{0: 0, 3000: 0, math.MaxInt64: 75} {
		synctest.Test(t, func(t *testing.T) {
			var entries atomic.Int64
			err := fillLog(t.Context(), time.Minute, minor(7), func() bool { return entries.Load() < count }, func(context.Context) error {
				if n := entries.Add(1); n == 5 || n > 10000 {
					return errors.New("no leader")
				}
				return nil
			})
			if n := entries.Load(); exit.Code(err) != want || (err == nil && (n < count || n > 2*count)) {
				t.Errorf("a snapshot after %d entries: wrote %d, %v", count, n, err)
			}
		})
	}
}

func TestCrashesOn(t *testing.T) {
	for replay, first := range map[datadir.V2Replay]int64{{}: 8, {Entries: true}: 7, {Entries: true, Requests: true}: 6} {
		for to := int64(5); to <= 7; to++ {
			if got := crashesOn(replay, minor(to)); got != (to >= first) {
				t.Errorf("etcd 3.%d crashes on %+v: got %t", to, replay, got)
			}
		}
	}
}

// TestKeepDebianPackage: the warning to keep Debian's package is shown only after a successful upgrade on a host that
// has that package.
func TestKeepDebianPackage(t *testing.T) {
	debian := t.TempDir()
	list := filepath.Join(debian, debianPackage)
	if err := errors.Join(os.MkdirAll(filepath.Dir(list), 0o755), os.WriteFile(list, nil, 0o644)); err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		root    string
		changed bool
		failure error
		warns   bool
	}{
		"Debian's package": {debian, true, nil, true},
		"another host":     {t.TempDir(), true, nil, false},
		"nothing to do":    {debian, false, nil, false},
		"a failure":        {debian, true, errors.New("failed"), false},
	} {
		r := Run{Root: c.root, result: Result{Changed: c.changed},
			Unit: &etcdunit.Target{}}
		result, _ := r.end(c.failure)
		text := output.TextOf(result)
		if strings.Contains(text, keepDebianPackage) != c.warns || (len(result.Warnings) > 0) != c.warns {
			t.Errorf("%s: got %q and the warnings %q, want a warning: %t", name, text, result.Warnings, c.warns)
		}
	}
}

func TestUndo(t *testing.T) {
	forbidden := errors.New("the new etcd has opened the data")
	for name, c := range map[string]struct {
		inUse            bool
		to               int64
		stopped          bool
		wayBack          error
		undone, upgrades bool
	}{
		"back to the distribution's etcd": {false, 6, true, nil, true, false},
		"back to the older package":       {true, 6, true, nil, true, false},
		"no way back":                     {true, 6, true, forbidden, false, true},
		"the old etcd still runs":         {true, 6, false, forbidden, true, false},
		"the old binary is overwritten":   {true, 5, true, nil, false, false},
	} {
		packages := etcdbin.Host{File: filepath.Join(t.TempDir(), "etcd.service.etcd")}
		if c.inUse {
			_ = packages.Use(joiner.Version{})
		}
		if err := packages.BeginUpgrade(minor(5), minor(c.to)); err != nil {
			t.Fatal(err)
		}
		undone, err := undo(packages, c.stopped, func() error { return c.wayBack })
		r, _ := packages.Read()
		if undone != c.undone || (r.Upgrade != nil) != c.upgrades || r.InUse != c.inUse || errors.Is(err, forbidden) != c.upgrades {
			t.Errorf("%s: got %t, %v, and the record %+v", name, undone, err, r)
		}
	}
}

// If the first attempt has made a rollback unsafe, a second attempt that fails before it starts etcd must not allow
// one.
func TestUndoOfSecondAttempt(t *testing.T) {
	packages := etcdbin.Host{File: filepath.Join(t.TempDir(), "etcd.service.etcd")}
	first, _ := json.Marshal(etcdbin.Record{InUse: true, Minor: minor(5), Upgrade: &etcdbin.Upgrade{To: minor(6), Tried: true, Tx: 7}})
	if err := errors.Join(os.WriteFile(packages.File, first, 0o644), packages.BeginUpgrade(minor(5), minor(6))); err != nil {
		t.Fatal(err)
	}
	undone, err := undo(packages, false, func() error { return errors.New("the new etcd has opened the data") })
	if r, _ := packages.Read(); undone || err == nil || r.Upgrade == nil {
		t.Errorf("got %t, %v, and the record %+v", undone, err, r)
	}
}

func TestUpgradeNamesTheProgramOfAPlaybook(t *testing.T) {
	root := t.TempDir()
	for program, want := range map[string]bool{"/usr/local/bin/etcd": true, etcdbin.Dir + "/3.6/etcd": false} {
		if _, err := atomicfile.Write(root+program, []byte("etcd"), 0o755); err != nil {
			t.Fatal(err)
		}
		if got := formerEtcdWarning(root, program); strings.Contains(got, program) != want {
			t.Errorf("for %s, the warning is %q, want one: %t", program, got, want)
		}
	}
}
