package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

var errInjected = errors.New("injected failure")

func (u *upgrading) writeRecord(r etcdbin.Record) {
	text, err := json.Marshal(r)
	u.must(errors.Join(err, os.MkdirAll(filepath.Dir(u.run.Packages.File), 0o755)))
	u.must(os.WriteFile(u.run.Packages.File, text, 0o644))
}

// Each row changes a host that runs the package of 3.7.3. If its step were skipped by mistake, the next one would
// begin without this host.
func TestWhenAStepIsDue(t *testing.T) {
	type state struct {
		*upgrading
		Route
		etcdbin.Record
	}
	for name, c := range map[string]struct {
		change func(*state)
		want   bool
	}{
		"it is done":                 {func(*state) {}, false},
		"it has no step":             {func(s *state) { s.Steps, s.InUse = nil, false }, false},
		"its first step is later":    {func(s *state) { s.Steps[0].Minor++ }, false},
		"it runs an older release":   {func(s *state) { s.From.Patch-- }, true},
		"it runs no package":         {func(s *state) { s.InUse = false }, true},
		"it records another package": {func(s *state) { s.Minor = minor(6) }, true},
		"the upgrade is unfinished":  {func(s *state) { s.Upgrade = &etcdbin.Upgrade{To: minor(7)} }, true},
		"etcd is stopped":            {func(s *state) { s.Stopped() }, true},
		"the unit is unknown":        {func(s *state) { s.World.Fail(hosttest.ReadUnit, errInjected) }, true},
	} {
		onHost(t, name, 3, func(u *upgrading) {
			steps := releases(u.T, "3.7.3")
			s := state{u, Route{From: steps[0], Steps: steps}, etcdbin.Record{InUse: true, Minor: minor(7)}}
			c.change(&s)
			u.writeRecord(s.Record)
			if got := u.run.isDue(u.Context(), Facts{}, s.Route, minor(7)); got != c.want {
				u.Errorf("due is %t", got)
			}
		})
	}
}

// An upgrade finishes without another restart only if the new etcd was started from the package, and is running.
func TestUpgradeAfterAnEarlierAttempt(t *testing.T) {
	restarted := ending{events: "lock reload restart unlock", record: "3.7"}
	for name, c := range map[string]struct {
		runs    string
		attempt etcdbin.Upgrade
		dryRun  bool
		want    ending
	}{
		"the old etcd runs again":    {"3.6.16", etcdbin.Upgrade{To: minor(7), Tried: true}, false, restarted},
		"the package has never run":  {"3.7.3", etcdbin.Upgrade{To: minor(7)}, false, restarted},
		"it was for another package": {"3.7.3", etcdbin.Upgrade{To: minor(6), Tried: true}, false, restarted},
		"a dry run does not end it":  {"3.7.3", etcdbin.Upgrade{To: minor(7), Tried: true}, true, ending{record: "unfinished"}},
	} {
		onHost(t, name, 3, func(u *upgrading) {
			u.runs(1, c.runs)
			u.writeRecord(etcdbin.Record{InUse: true, Minor: minor(6), Upgrade: &c.attempt})
			u.run.DryRun = c.dryRun
			_, err := u.run.ThisHost(u.Context())
			u.want(c.want, err)
		})
	}
}

// The check must use the unit's files as they are on disk, and not as systemd has loaded them.
func TestUpgradeChecksAChangedUnit(t *testing.T) {
	afterReload := func(change func(*upgrading)) func(*upgrading) {
		return func(u *upgrading) { u.On[hosttest.Reload] = func() error { change(u); return nil } }
	}

	for name, c := range map[string]struct {
		prepare func(*upgrading)
		want    ending
	}{
		"it sets another binary":  {afterReload(func(u *upgrading) { u.Next.EtcdBinary = "/opt/etcd" }), ending{"reload", "old", 78, "in place of the package"}},
		"it cannot be read again": {afterReload(func(u *upgrading) { u.Fail(hosttest.ReadUnit, errInjected) }), ending{"reload", "old", 78, "injected"}},
		"systemd does not reload": {func(u *upgrading) { u.Fail(hosttest.Reload, errInjected) }, untouched(78, "injected")},
	} {
		onHost(t, name, 3, func(u *upgrading) {
			u.Loaded.Stale = true
			c.prepare(u)
			_, err := u.run.ThisHost(u.Context())
			u.want(c.want, err)
		})
	}
}

func TestFactsRestOnEvidence(t *testing.T) {
	onHost(t, "a package with another etcd", 3, func(u *upgrading) {
		u.install("3.6", "3.7.1")
		if f, err := u.run.gatherFacts(u.Context()); err != nil || len(f.Installed) != 1 {
			u.Errorf("%v count as installed: %v", f.Installed, err)
		}
	})

	onHost(t, "a log that cannot be read", 3, func(u *upgrading) {
		u.Disk.V2.Logged = true
		if f, err := u.run.gatherFacts(u.Context()); err != nil || f.OnlyV2Reads {
			u.Errorf("it has only reads of the API v2: %t, %v", f.OnlyV2Reads, err)
		}
	})

	onHost(t, "no observation", 3, func(u *upgrading) {
		u.Fail(hosttest.Observe, errInjected)
		_, err := u.run.gatherFacts(u.Context())
		_, byHand := CheckByHand(u.Context(), u.Host, u.Unit, nil)
		if !errors.Is(err, errInjected) || !errors.Is(byHand, errInjected) {
			u.Errorf("got %v and %v", err, byHand)
		}
	})
}

func TestUselessWaitFailsImmediately(t *testing.T) {
	for name, c := range map[string]struct {
		objection           error
		dryRun, interrupted bool
	}{
		"a refusal":       {objection: exit.Refused(errInjected)},
		"a dry run":       {objection: exit.NotNow(errInjected), dryRun: true},
		"an interruption": {objection: exit.NotNow(errInjected), interrupted: true},
	} {
		onHost(t, name, 3, func(u *upgrading) {
			ctx, interrupt := context.WithCancel(u.Context())
			defer interrupt()
			u.run.DryRun = c.dryRun
			began, asked := time.Now(), 0
			err := u.run.await(ctx, func(joiner.Observation) error {
				if asked++; asked > 1 {
					return nil
				}
				if c.interrupted {
					interrupt()
				}
				return c.objection
			})

			if !errors.Is(err, errInjected) || time.Since(began) > 0 {
				u.Errorf("after %s: %v", time.Since(began), err)
			}
		})
	}
}

func TestStepFailsOnASettingThatTheNewEtcdLacks(t *testing.T) {
	onHost(t, "set after the check", 3, func(u *upgrading) {
		u.Next.Next = startcheck.Of(u.Loaded, etcdconf.OfEnviron([]string{"ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK=true"}))
		task := upgradeTask(minor(7), u.run.Goal)
		if due, err := u.run.Check(u.Context(), task); due || err == nil {
			u.Errorf("due is %t: %v", due, err)
		}
		u.want(untouched(78, "CORRUPT_CHECK"), u.run.Do(u.Context(), task, restart.Local()))
	})
}
