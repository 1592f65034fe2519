package maintain

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

// snapshotUnit is a systemd that knows only the service of the snapshots.
type snapshotUnit struct {
	etcdunit.Manager
	state   generator.State
	started bool
}

func (u *snapshotUnit) State(context.Context, string) (generator.State, error) { return u.state, nil }

func (u *snapshotUnit) Restart(_ context.Context, unit string) error {
	u.started = unit == snapshotService
	return nil
}

// snapshotHost is the host of the leader, with the timer enabled.
type snapshotHost struct {
	*hosttest.World
	t       *testing.T
	service *snapshotUnit
	run     *Run
}

func (h snapshotHost) hasFile(age time.Duration) {
	name := snapdir.Name{Cluster: h.Cluster.ID, Revision: 1, At: time.Now().Add(-age).UTC()}
	if err := os.WriteFile(filepath.Join(h.Host.Settings().Backup.Dir, name.String()), nil, 0o600); err != nil {
		h.t.Fatal(err)
	}
}

func (h snapshotHost) inGroupWithFile(age time.Duration) {
	h.Parts.Settings.Policy.Group = true
	h.hasFile(age)
}

func (h snapshotHost) hasHook() { h.Parts.Settings.Backup.Program = "/usr/local/bin/copy-away" }

func (h snapshotHost) recordsUpload(result error) {
	_, _ = h.run.observation()
	snapshots.Recorder{Settings: h.Host.Settings(), Store: h.Host.Store, Log: h.Host.Log()}.Record(h.t.Context(), h.run.latest, true, result)
}

// fails lets maintain start the service several times, without a result.
func (h snapshotHost) fails(times int, ago time.Duration) {
	for range times {
		if err := runNamed(h.t.Context(), h.run, "snapshot"); err != nil {
			h.t.Fatal(err)
		}
	}

	h.run.backups = nil
	h.service.started = false
	h.service.state = generator.State{Load: "loaded", Active: "failed", MainStarted: 1, Since: time.Now().Add(-ago)}
}

func TestStartSnapshot(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		given  func(snapshotHost)
		starts bool
	}{
		"a new cluster":              {func(snapshotHost) {}, true},
		"a dry run":                  {func(h snapshotHost) { h.run.DryRun = true }, false},
		"a follower":                 {func(h snapshotHost) { h.Cluster.Leader = 2 }, false},
		"no quorum":                  {func(h snapshotHost) { h.NoQuorum = true }, false},
		"the timer is off":           {func(h snapshotHost) { h.Parts.Settings.Backup.TimerEnabled = time.Time{} }, false},
		"left to the timer":          {func(h snapshotHost) { h.hasFile(3 * day) }, false},
		"the service runs":           {func(h snapshotHost) { h.service.state.Active = "activating" }, false},
		"it has just failed":         {func(h snapshotHost) { h.fails(1, time.Minute) }, true},
		"it keeps failing":           {func(h snapshotHost) { h.fails(quickAttempts, time.Minute) }, false},
		"it failed an hour ago":      {func(h snapshotHost) { h.fails(quickAttempts, time.Hour) }, true},
		"a group, recent":            {func(h snapshotHost) { h.inGroupWithFile(time.Hour) }, false},
		"a group, old":               {func(h snapshotHost) { h.inGroupWithFile(2 * day) }, true},
		"a group, in the future":     {func(h snapshotHost) { h.inGroupWithFile(-2 * day) }, true},
		"a hook that has not run":    {func(h snapshotHost) { h.hasHook(); h.hasFile(time.Hour) }, true},
		"a hook that moves the file": {func(h snapshotHost) { h.hasHook(); h.recordsUpload(nil) }, false},
		"a hook that fails":          {func(h snapshotHost) { h.hasHook(); h.hasFile(time.Hour); h.recordsUpload(errors.New("exit 1")) }, false},
		"a new destination": {func(h snapshotHost) {
			h.fails(quickAttempts, time.Minute)
			h.Parts.Settings.Backup.Dir = h.t.TempDir()
		}, true},
		"after a recovery": {func(h snapshotHost) {
			h.hasFile(time.Hour)
			_, _ = backup.EnsureTimeline(h.t.Context(), &h.Keys, h.Cluster.ID, "")
			_ = h.Keys.Put(h.t.Context(), etcdapi.Key{Name: joiner.RecoveryMarkerKey, Value: []byte("{}")})
		}, true},
		"a group, recent, but an upload failed": {func(h snapshotHost) {
			h.inGroupWithFile(time.Hour)
			h.recordsUpload(errors.New("HTTP 403"))
		}, true},
		"a group, a failure before a snapshot that was not uploaded": {func(h snapshotHost) {
			h.inGroupWithFile(time.Hour)
			h.recordsUpload(errors.New("HTTP 403"))
			snapshots.Recorder{Settings: h.Host.Settings(), Store: h.Host.Store, Log: h.Host.Log()}.Record(h.t.Context(), h.run.latest, false, nil)
		}, true},
		"a group, another host failed before a success": {func(h snapshotHost) {
			h.inGroupWithFile(time.Hour)
			_ = backup.RecordFailure(h.t.Context(), &h.Keys, 2, backup.Failure{Cluster: h.Cluster.ID})
			h.recordsUpload(nil)
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			w := hosttest.New(t, 3)
			w.Cluster.Leader = 1
			w.Parts.Settings.Backup = backup.Config{Dir: t.TempDir(), TimerEnabled: time.Now()}
			w.Parts.Settings.HistoryDir = t.TempDir()
			service := &snapshotUnit{state: generator.State{Load: "loaded", Active: "inactive"}}
			r := &Run{Host: w.Host, Unit: &etcdunit.Target{Manager: service}}
			sharesObservation(t.Context(), r)
			c.given(snapshotHost{w, t, service, r})
			if err := runNamed(t.Context(), r, "snapshot"); err != nil || service.started != c.starts {
				t.Errorf("started: %v, want %v: %v", service.started, c.starts, err)
			}
		})
	}
}

func TestSnapshotForBucket(t *testing.T) {
	now := time.Now()
	for found, isDue := range map[*snapcatalog.BackupReport]bool{
		{}: true, {Newest: now}: false, {Newest: now, LacksSignature: true}: true, {Error: "HTTP 403"}: false,
	} {
		found.Kind = snapcatalog.ToBucket
		if reason := (snapshotNeed{Now: now, Direct: *found, local: now}).reason(); (reason != "") != isDue {
			t.Errorf("%+v: the reason is %q", found, reason)
		}
	}
}

func TestLastingErrorIsPublishedOnce(t *testing.T) {
	before := snapcatalog.BackupReport{Kind: snapcatalog.ToBucket, Error: "read tcp 10.0.0.1:40001: connection reset"}
	for text, changes := range map[string]bool{"read tcp 10.0.0.1:40002: connection reset": false, "HTTP 403": true, "": true} {
		if got := reportToPublish(before, snapcatalog.BackupReport{Kind: snapcatalog.ToBucket, Error: text}); (got.Error != before.Error) != changes {
			t.Errorf("%q is published as %q", text, got.Error)
		}
	}
}
