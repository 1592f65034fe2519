package datadir

import (
	"path/filepath"
	"slices"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/internal/forge"
	"github.com/sttts/elastic-etcd/joiner"
)

func idsOf(members []joiner.Member) (ids []joiner.ID) {
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	return ids
}

// TestStaleDatabase: after a restore by etcdctl 3.4, the database lists a member of the former cluster,
// and lists this member as removed. Only etcd 3.6 and later use that list.
func TestStaleDatabase(t *testing.T) {
	former := map[string]string{"a": twoMembers["a"], "b": `{"id":11,"peerURLs":["http://n1:2380"]}`}
	for format, want := range map[string][]joiner.ID{"": {1, 10}, "3.6.0": {10, 11}} {
		data := tree(t, sound(t, func(f map[string]string) { f[db] = etcdDB(t, 9, format, former, "1") }))
		check := func(running bool) {
			if d := read(t, data, ""); d.Running != running || !slices.Equal(idsOf(d.Members), want) || d.Removed != (format != "") {
				t.Errorf("format %q, running %v: members %v, removed %v", format, d.Running, idsOf(d.Members), d.Removed)
			}
		}
		check(false)
		file, err := bolt.Open(filepath.Join(data, db), 0o600, &bolt.Options{NoFreelistSync: true})
		if err != nil {
			t.Fatal(err)
		}
		check(true)
		file.Close()
	}
}

// TestRejectedLearner: the WAL also contains the additions of learners that etcd rejected. They are not listed as
// members.
func TestRejectedLearner(t *testing.T) {
	w := forge.NewWAL(1, 2).Snapshot(0, 0).Change(1, 0, 1, twoMembers["1"]).Change(2, 3, 10, twoMembers["a"]).
		Change(3, 3, 11, `{"id":11,"peerURLs":["http://n3:2380"],"isLearner":true}`).Commit(1)
	d := read(t, tree(t, map[string]string{wal0: string(w.Bytes), db: etcdDB(t, 3, "", twoMembers)}), "")
	if got := idsOf(d.Members); !slices.Equal(got, []joiner.ID{1, 10}) {
		t.Errorf("members %v", got)
	}
}

func TestVersionOf(t *testing.T) {
	v := func(minor int64) joiner.Version { return joiner.Version{Major: 3, Minor: minor} }
	none := joiner.Version{}
	for name, c := range map[string]struct {
		cluster, format joiner.Version
		hasTerm         bool
		want            joiner.Version
	}{
		"3.4, restored by a newer etcdutl": {v(4), none, true, v(4)},
		"3.5 on a snapshot of 3.6":         {v(5), v(6), true, v(5)},
		"3.6 before it stores its format":  {v(6), none, true, v(6)},
		"3.7 as a downgrade begins":        {v(6), v(7), true, v(7)},
		"3.5 before its first election":    {v(0), none, true, v(5)},
		"3.3":                              {v(3), none, false, v(4)},
	} {
		if got := versionOf(c.cluster, c.format, c.hasTerm); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
