package snapshots

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

// The bucket of the token is empty, which contradicts a host only if that host uploads there.
func TestObserveFromOutside(t *testing.T) {
	server, w := fakes3.Start(t), hosttest.New(t, 3)
	o := Observer{Store: &w.Keys, Timeout: time.Minute}
	o.Settings.Bucket.Env, o.Settings.Backup.Token = fakes3.Env(), server.Location("token").String()
	for prefix, isDirect := range map[string]bool{"token": true, "elsewhere": false} {
		report := backup.Config{Bucket: server.Location(prefix).String()}.Report()
		report.Newest = time.Now()
		_ = w.Keys.Put(t.Context(), etcdapi.Key{Name: hostinfo.Key(2), Value: hostinfo.Info{Backup: report}.Value()})
		got := o.Observe(t.Context(), joiner.Status{Quorum: true, Cluster: w.Cluster}).Backup()
		if got.Kind != snapcatalog.ToBucket || got.Direct != isDirect || got.Newest.IsZero() != isDirect {
			t.Errorf("the hosts upload to %s: %+v", prefix, got)
		}
	}
}

func (m member) status() snapcatalog.Backup {
	s, _ := joiner.StatusOf(m.Host.Settings().Policy, m.Observation())
	o := Observer{Settings: m.Host.Settings(), Store: m.Host.Store(0), Timeout: time.Minute, IsThorough: true}
	return o.Observe(m.Context(), s).Backup()
}

func TestObserveAlone(t *testing.T) {
	m := newMember(t)
	m.tick()
	m.tick() // its database now has the timeline
	want := m.status().Window

	o := Observer{Settings: m.Host.Settings(), Timeout: time.Minute}
	got := o.ObserveAlone(t.Context(), m.Disk).Backup()
	if got.Newest.IsZero() || !got.Window.From.Equal(want.From) || !got.Window.Until.Equal(want.Until) {
		t.Errorf("ObserveAlone() = %+v, want the window %+v", got, want)
	}
	if got := o.ObserveAlone(t.Context(), joiner.Disk{}).Backup(); got.Kind != "" {
		t.Errorf("without data, ObserveAlone() = %+v, want nothing", got)
	}
}

// Without a ring, a restore takes the users of the daily snapshot. A ring that cannot be read may have newer ones.
func TestUnreadableRingIsNotMissing(t *testing.T) {
	const timeline = "0123456789abcdef"
	to := backup.Config{Dir: t.TempDir()}
	losesAuth := func() bool {
		daily := snapcatalog.SavedUsers{Taken: time.Now(), Revision: 10, AuthRevision: 5}
		ring, err := Observer{Timeout: time.Minute}.inspectRing(t.Context(), to, timeline)
		f := snapcatalog.BackupFacts{
			Direct: ring.addTo(snapcatalog.BackupReport{DailyUsers: daily}, err),
			Auth:   snapcatalog.Auth{Revision: 5, IsOn: true},
		}
		return f.RestoredUsers().LosesAuth
	}

	if !losesAuth() {
		t.Error("without a ring, the loss of auth is not reported")
	}
	if err := os.MkdirAll(filepath.Join(to.Dir, backup.RingDir, timeline+records.RingIndex.Name), 0o700); err != nil {
		t.Fatal(err)
	}
	if losesAuth() {
		t.Error("with an index that cannot be read, the loss of auth is reported as a fact")
	}
}

func TestWindowOfTheTimelineBeforeARecovery(t *testing.T) {
	m := newMember(t)
	m.tick()
	before, window := m.observe().Timeline, m.status().Window
	recovered := before.Recovered(backup.NewTimelineID(), "3f2a91c0", 100, time.Now())
	m.etcd.Write(joiner.RecoveryMarkerKey+`={"plan":"3f2a91c0"}`, snapcatalog.TimelineKey+"="+string(recovered.Value()))

	got := m.status().Earlier
	if len(got) != 1 || got[0].Timeline != before.ID || !got[0].From.Equal(window.From) {
		t.Errorf("the earlier windows are %+v, want %+v of timeline %s", got, window, before.ID)
	}
	if got := m.observe().Earlier; got != nil {
		t.Errorf("a timer has read the earlier windows %+v, want no requests for them", got)
	}
}

func TestEarlierWindowEndsWithTheRevisionsThatARecoveryHasSaved(t *testing.T) {
	for pause, hasGap := range map[time.Duration]bool{time.Minute: false, 4 * time.Minute: true} {
		m := newMember(t)
		m.tick()
		before := m.observe().Timeline
		last := m.etcd.Write("/a=unsaved")
		r := m.replaced()
		r.LastWrite = time.Now().Add(pause).Truncate(time.Second)
		r.Save(t.Context())
		recovered := before.Recovered(backup.NewTimelineID(), "3f2a91c0", last, time.Now())
		m.etcd.Write(joiner.RecoveryMarkerKey+`={"plan":"3f2a91c0"}`, snapcatalog.TimelineKey+"="+string(recovered.Value()))

		got, want := m.status().Earlier, r.LastWrite.Add(time.Second)
		if len(got) != 1 || !got[0].Until.Equal(want) || got[0].LastGap.IsZero() == hasGap {
			t.Errorf("the earlier windows are %+v, want one until %s, with a gap: %t", got, want, hasGap)
		}
	}
}

func TestWindowsBeforeTwoRestoresOnNewHosts(t *testing.T) {
	m := newMember(t)
	var want []snapcatalog.TimelineID
	for range 2 {
		m.tick()
		from := snapcatalog.Data{Timeline: m.observe().Timeline, Revision: 2}
		r := snapcatalog.Restore{ID: backup.NewTimelineID(), Cluster: m.Cluster.ID, Snapshot: from, Now: time.Now()}
		m.etcd.Write(snapcatalog.TimelineKey + "=" + string(r.Timeline().Value()))
		want = slices.Insert(want, 0, from.Timeline.ID)
	}

	var got []snapcatalog.TimelineID
	for _, w := range m.status().Earlier {
		got = append(got, w.Timeline)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the earlier windows are those of %v, want %v", got, want)
	}
}

func TestEarlierWindowsAreOrderedByTheirEnds(t *testing.T) {
	m := newMember(t)
	m.tick()
	first := snapcatalog.Data{Timeline: m.observe().Timeline, Revision: 2}
	restoreFirst := func(old snapcatalog.Data) snapcatalog.Timeline {
		r := snapcatalog.Restore{ID: backup.NewTimelineID(), Cluster: m.Cluster.ID, Snapshot: first, OldData: old}
		r.Now = time.Now()
		m.etcd.Write(snapcatalog.TimelineKey + "=" + string(r.Timeline().Value()))
		return r.Timeline()
	}

	second := restoreFirst(first)
	m.tick()
	last := m.etcd.Write("/a=unsaved")
	r := m.replaced()
	r.LastWrite = time.Now().Add(time.Minute)
	r.Save(t.Context())
	restoreFirst(snapcatalog.Data{Timeline: second, Revision: last})

	if got := m.status().Earlier; len(got) != 2 || got[0].Timeline != second.ID {
		t.Errorf("the earlier windows are %+v, want two, and that of %s first", got, second.ID)
	}
}

func TestWindowAfterARotation(t *testing.T) {
	m := newMember(t)
	store := must(backup.OpenStore(m.withBucket().Location("etcd").String(), m.Host.Settings().Bucket))
	m.tick()

	// The first snapshot gets an earlier time, and the signature of a secret that is then dropped.
	ring := backup.Destination{Store: store, Timeline: m.observe().Timeline, Keys: m.Host.Settings().SigningKeys()}
	first := m.saved(m.config.Bucket)[0].Manifest
	began := time.Now().Add(-time.Minute).Truncate(time.Second)
	first.Checkpoints = snapcatalog.Checkpoints{snapcatalog.NewCheckpoint(first.Revision, began)}
	must(0, ring.Commit(t.Context(), first))
	m.tick()
	if got := m.status(); !got.FormerFrom.IsZero() || !got.Window.From.Equal(began) {
		t.Fatalf("before the rotation, got %+v, want a window from %s", got, began)
	}

	m.Parts.Settings.CAs = secret.CAs{must(secret.New().CA())}
	m.etcd.Write("/a=1")
	m.etcd.Compact()
	m.tick()

	listing := must(backup.CatalogOf(store, m.Host.Settings().SigningKeys()).List(t.Context()))
	want := snapcatalog.HistoryOf(listing.ForRules().Entries, ring.Timeline).Windows()[0].From.Time
	got := m.status()
	if !got.Window.From.Equal(want) || !got.FormerFrom.Equal(began) || got.Window.Shrunk {
		t.Errorf("got %+v, want a window from %s, and with the former secret from %s", got, want, began)
	}
}

func TestWindowAfterANewRecipient(t *testing.T) {
	m := newMember(t)
	m.encrypt()
	m.tick()

	ring := backup.Destination{Store: backup.Directory(m.config.Dir)}
	first := m.saved(m.config.Dir)[0].Manifest
	began := time.Now().Add(-time.Minute).Truncate(time.Second)
	first.Checkpoints = snapcatalog.Checkpoints{snapcatalog.NewCheckpoint(first.Revision, began)}
	must(0, ring.Commit(t.Context(), first))
	m.tick()

	m.encrypt()
	m.etcd.Write("/a=1")
	m.etcd.Compact()
	m.tick()
	if got := m.status(); !got.FormerFrom.Equal(began) || !got.Window.From.After(began) {
		t.Errorf("got %+v, want a window that begins at %s only with the former key", got, began)
	}
}
