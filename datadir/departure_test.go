package datadir

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// pair is the cluster that member 1 of the test data leaves.
var pair = joiner.Cluster{ID: 2, Members: []joiner.Member{{ID: 1}, {ID: 3, Name: "n3", PeerURLs: []string{"http://n3:2380"}}, {ID: 4, Learner: true}}}

func TestDepartureSample(t *testing.T) {
	sample, err := os.ReadFile("testdata/left-1.json")
	if err != nil {
		t.Fatal(err)
	}
	want := &joiner.Departure{Cluster: 0xc1, Member: 0xa1, Time: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC),
		Voters: []joiner.Voter{{ID: 0xa2, Name: "n2", PeerURLs: []string{"https://10.0.0.2:2380"}, ClientURLs: []string{"https://10.0.0.2:2379"}}}}
	for name, c := range map[string]struct {
		wal, record string
		want        *joiner.Departure
	}{
		"the sample":      {wal(0xa1, 0xc1, 0), string(sample), want},
		"another member":  {wal(0xa3, 0xc1, 0), string(sample), nil},
		"another cluster": {wal(0xa1, 0xc2, 0), string(sample), nil},
		"truncated":       {wal(0xa1, 0xc1, 0), string(sample[:60]), nil},
		"no voters":       {wal(0xa1, 0xc1, 0), `{"cluster_id":"c1","member_id":"a1"}`, nil},
	} {
		d := read(t, tree(t, map[string]string{seg0: c.wal, "member/" + departureFile: c.record}), "")
		if !reflect.DeepEqual(d.Departure, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, d.Departure, c.want)
		}
	}
}

// TestLeftArchives: a host leaves its cluster at a power-off, more than maxArchives times. The limit does not apply
// to these archives.
func TestLeftArchives(t *testing.T) {
	dir := tree(t, nil)
	var made []string
	for i := range maxArchives + 2 {
		plant(t, dir, map[string]string{seg0: ran})
		if err := RecordDeparture(dir, pair, 1, noon); err != nil {
			t.Fatal(err)
		}
		if d := read(t, dir, ""); d.Departure == nil || len(d.Departure.Voters) != 1 || d.Departure.Voters[0].ID != 3 {
			t.Fatalf("want member 3 as the only voter, got %+v", d.Departure)
		}
		paths, err := Archive(dir, "", noon.Add(time.Duration(i)*time.Hour))
		if err != nil || !strings.Contains(paths[0], leftSuffix) {
			t.Fatalf("archive %d: %q, %v", i, paths, err)
		}
		if _, err := os.Stat(filepath.Join(paths[0], departureFile)); err != nil {
			t.Errorf("the record is not in the archive: %v", err)
		}
		made = append(made, paths...)
	}
	if a := ReadLeftArchives(dir, ""); a.Count != len(made) || !slices.Equal(a.Paths, made) || a.Size == 0 {
		t.Errorf("got %+v, want %q", a, made)
	}
	plant(t, dir, map[string]string{seg0: ran})
	if d := read(t, dir, ""); d.Departure != nil || d.NoArchive != "" || !slices.Equal(d.Archives, made[len(made)-1:]) {
		t.Errorf("the next member: %+v", d)
	}
	if d := LastArchive(dir, "", noon); d.MemberID != 1 {
		t.Errorf("the last archive: %+v", d)
	}
}
