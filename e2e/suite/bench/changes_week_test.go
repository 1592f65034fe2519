package bench

import (
	"context"
	"os"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/changes"
	ticks "github.com/sttts/elastic-etcd/internal/state/frequent"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/joiner"
)

// minutesPerSegment is how many minutes of changes fill a segment.
const minutesPerSegment = 10

// saveMinutes gives the rings as many segments as a tick each minute would, and returns the last revision. Those
// ticks would take half an hour, so it works within this process, and fills each segment with one piece.
func (f *frequent) saveMinutes(minutes int, places ...*ringPlace) (revision int64) {
	var saves []func(revision int64)
	for _, at := range places {
		saves = append(saves, f.catchUp(at))
	}

	const minutesAtOnce = 240
	for range minutes / minutesAtOnce {
		for range minutesAtOnce / minutesPerSegment {
			revision = f.put(minutesPerSegment * keysPerMinute)
		}
		for _, save := range saves {
			save(revision)
		}
		f.compact(revision)
	}
	return revision
}

// catchUp returns a function that continues the chain which the real command has begun.
func (f *frequent) catchUp(at *ringPlace) func(revision int64) {
	newest := f.latest(at)
	disk, err := datadir.Read(f.host.DataDir, "")
	f.must(err)

	ring := ticks.Ring{Budget: snapring.DefaultBudget, Member: disk.MemberID, Warn: func(text string) { f.Fatal(text) },
		Store:      at.store,
		Recipients: []age.Recipient{f.key.Recipient()},
		Cluster:    joiner.Cluster{ID: disk.ClusterID, Members: disk.Members},
		Timeline:   newest.Timeline}

	state := ticks.DatabaseState{Size: newest.Size, AuthRevision: newest.AuthRevision, Fingerprint: newest.Fingerprint}
	_, err = datadir.WithDatabase(f.host.DataDir, func(db *os.File, size int64) (err error) {
		state.Versions, err = keyspace.Versions(db, size)
		return err
	})
	f.must(err)

	return func(revision int64) {
		state.Revision = revision
		db := inPieces{ticks.OwnDatabase{DataDir: f.host.DataDir}, state}
		outcome, err := ring.Advance(f.Context(), db)
		f.must(err)
		if outcome != ticks.SavedChanges {
			f.Fatalf("the changes were not saved in %s: the outcome is %d", at.name, outcome)
		}
	}
}

// inPieces is a database whose pieces have one revision each.
type inPieces struct {
	ticks.OwnDatabase
	state ticks.DatabaseState
}

func (d inPieces) State(context.Context) (ticks.DatabaseState, error) { return d.state, nil }

func (d inPieces) Changes(ctx context.Context, after, until int64) (changes.Reading, error) {
	return d.OwnDatabase.Changes(ctx, after, min(after+1, until))
}
