package backup_test

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestFailures: only a valid record of a current member is shown, and a fixed host clears only its own. The sample is
// never rewritten.
func TestFailures(t *testing.T) {
	sample, err := os.ReadFile("testdata/failure-1.json")
	if err != nil {
		t.Fatal(err)
	}

	store := &hosttest.New(t, 1).Keys
	c := joiner.Cluster{ID: 0xbed5749cfd4adebc, Members: []joiner.Member{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4}}}
	for member, value := range map[string]string{
		"1": string(sample), "2": strings.Replace(string(sample), "HTTP 403", strings.Repeat("long", 1000), 1),
		"3": "garbage", "4": `{"cluster":"1"}`, "5": string(sample),
	} {
		if err := store.Put(t.Context(), etcdapi.Key{Name: "_elastic-etcd/failed-uploads/" + member, Value: []byte(value)}); err != nil {
			t.Fatal(err)
		}
	}

	got, err := backup.ReadFailures(t.Context(), store, c)
	if err != nil || len(got) != 2 || got[1].Reason != "HTTP 403" || got[1].Time.IsZero() || len(got[2].Reason) > 1000 {
		t.Errorf("got %v, %v", got, err)
	}

	if err := backup.ClearFailures(t.Context(), store, joiner.Status{Cluster: c, Self: 2}, false); err != nil {
		t.Fatal(err)
	}

	got, err = backup.ReadFailures(t.Context(), store, c)
	if left := slices.Collect(maps.Keys(got)); err != nil || !slices.Equal(left, []joiner.ID{1}) {
		t.Errorf("after a success of member 2: %v, %v", left, err)
	}
}
