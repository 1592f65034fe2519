package datadir

import (
	"errors"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/datadir/internal/forge"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestReinstate recovers from the data of a member whose own removal is entry 6 of its log. That is allowed only if
// there is a departure record.
func TestReinstate(t *testing.T) {
	other := map[string]string{"a": twoMembers["a"]}
	for name, c := range map[string]struct {
		commit uint64
		db     string
	}{
		"in the log":              {5, etcdDB(t, 5, "", twoMembers)},
		"committed":               {6, etcdDB(t, 5, "", twoMembers)},
		"applied by the database": {6, etcdDB(t, 6, "", other, "1")},
	} {
		t.Run(name, func(t *testing.T) {
			log := forge.NewWAL(1, 2).Snapshot(0, 0).Change(1, 0, 1, twoMembers["1"]).Change(2, 0, 10, twoMembers["a"]).Entries(3, 5).Change(6, 1, 1, "").Commit(c.commit)
			dir := tree(t, map[string]string{wal0: string(log.Bytes), db: c.db})
			r := Reader{PeerURLs: []string{"http://n1:2380"}}
			makeAlone := func() error {
				return errors.Join(BeginRecovery(dir, "", planned), r.MakeAlone(dir, "", planned.Mark(time.Time{})))
			}
			if err := makeAlone(); !errors.Is(err, errOwnRemoval) {
				t.Fatalf("without the record: %v", err)
			}
			if err := RecordDeparture(dir, joiner.Cluster{ID: 2, Members: []joiner.Member{{ID: 10}}}, 1, noon); err != nil {
				t.Fatal(err)
			}
			if s, err := ReadSurvivor(dir, ""); err != nil || s.Left == nil || !s.Left.Time.Equal(noon) {
				t.Fatalf("the survivor: %+v, %v", s, err)
			}
			if err := makeAlone(); err != nil {
				t.Fatal(err)
			}
			d := read(t, dir, "")
			isAlone := len(d.Members) == 1 && d.Members[0].ID == 1 && !d.Members[0].Learner
			if !isAlone || d.Removed || d.Departure != nil || d.Recovery.Open() {
				t.Errorf("got %+v", d)
			}
		})
	}
}
