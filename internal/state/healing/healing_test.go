package healing_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/state/healing"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
)

var night = time.Date(2027, 1, 9, 3, 12, 45, 0, time.UTC)

func TestStoredEvent(t *testing.T) {
	dir := t.TempDir()
	sample, err := os.ReadFile("testdata/event-1.json")
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "self-repaired.json"), sample, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}

	want := healing.Event{Kind: healing.Repaired, Time: night, Member: "db3", Cause: "the keys differ from those of the others",
		Archive: "/var/lib/etcd/default/member.removed-20270109T031245Z"}
	got := healing.Log{Dir: dir}.Recent(t.Context(), night)
	if diff := cmp.Diff([]healing.Event{want}, got); diff != "" {
		t.Errorf("the sample (-want +got):\n%s", diff)
	}
}

func TestEventsAreShownForAWeek(t *testing.T) {
	ctx, keys := t.Context(), &hosttest.New(t, 3).Keys
	own := healing.Log{Cluster: keys, Dir: filepath.Join(t.TempDir(), "healed")}
	old := healing.Event{Kind: healing.FreedSpace, Time: night.Add(-healing.Shown - time.Hour), Member: "db2"}
	other := healing.Event{Kind: healing.Repaired, Time: night.Add(-time.Hour), Member: "db2"}
	latest := healing.Event{Kind: healing.Repaired, Time: night, Member: "db3"}
	ofOther := healing.Log{Cluster: keys}
	for _, err := range []error{ofOther.Add(ctx, old), ofOther.Add(ctx, other), own.Add(ctx, latest)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if stored, _ := keys.List(ctx, records.Healed.Name); len(stored) != 2 {
		t.Errorf("the cluster has %d keys, want those of the two recent events", len(stored))
	}
	_ = keys.Put(ctx, etcdapi.Key{Name: records.Healed.Name + "x", Value: []byte(`{"kind":"no-quorum","time":"2027-01-09T00:00:00Z"}`)})

	for name, c := range map[string]struct {
		log  healing.Log
		now  time.Time
		want []healing.Event
	}{
		"each once, and no forged code": {own, night, []healing.Event{other, latest}},
		"without a quorum":              {healing.Log{Dir: own.Dir}, night, []healing.Event{latest}},
		"a week later":                  {own, night.Add(healing.Shown), []healing.Event{latest}},
	} {
		if diff := cmp.Diff(c.want, c.log.Recent(ctx, c.now)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
