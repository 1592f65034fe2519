package snapcatalog

import (
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"
)

// Checkpoint ties a revision to a time, because etcd records none. The clock is read after the revision, so every write up
// to Revision was made before Time.
type Checkpoint struct {
	Time     time.Time
	Revision int64
}

// NewCheckpoint returns the checkpoint of a revision that has just been read. It rounds the time up, as it is stored.
func NewCheckpoint(revision int64, now time.Time) Checkpoint {
	return Checkpoint{roundUp(now.UTC(), time.Millisecond), revision}
}

func roundUp(t time.Time, unit time.Duration) time.Time { return t.Add(unit - 1).Truncate(unit) }

// Checkpoints are ordered by revision.
//
// It is a stored format: a list of pairs of Unix milliseconds and a revision, each as the difference from the pair before.
type Checkpoints []Checkpoint

// maxCheckpoints keeps a manifest below its size limit. At the shortest interval, they span more than an hour.
const maxCheckpoints = 500

// Add returns the list with a later checkpoint. Of those with the same revision, it keeps the first and the last, and
// those that show that the clock was set back.
func (all Checkpoints) Add(c Checkpoint) Checkpoints {
	if n := len(all); n >= 2 && all[n-2].Revision == c.Revision && !c.Time.Before(all[n-1].Time) {
		all = all[:n-1]
	}
	return append(slices.Clip(all[max(0, len(all)+1-maxCheckpoints):]), c)
}

// Extended returns the list with those of other checkpoints that follow its last one, and have one of the revisions
// from..to.
func (all Checkpoints) Extended(other Checkpoints, from, to int64) Checkpoints {
	for _, c := range other {
		last := all.Last()
		isNew := c.Revision > last.Revision || (c.Revision == last.Revision && c.Time.After(last.Time))
		if isNew && c.Revision >= from && c.Revision <= to {
			all = all.Add(c)
		}
	}
	return all
}

// From returns the checkpoints with at least this revision. The last one always remains.
func (all Checkpoints) From(revision int64) Checkpoints {
	for len(all) > 1 && all[0].Revision < revision {
		all = all[1:]
	}
	return all
}

// Last returns the zero value if there is no checkpoint.
func (all Checkpoints) Last() Checkpoint {
	if len(all) == 0 {
		return Checkpoint{}
	}
	return all[len(all)-1]
}

// continues reports whether the times between an earlier checkpoint and c can be restored.
func (c Checkpoint) continues(earlier Checkpoint) bool {
	return c.Revision == earlier.Revision || c.Time.Sub(earlier.Time).Abs() <= snapring.MaxCheckpointAge
}

// EndOfLastPause returns the time of the last checkpoint that does not continue its predecessor, or zero.
func (all Checkpoints) EndOfLastPause() time.Time {
	for i := len(all) - 1; i > 0; i-- {
		if !all[i].continues(all[i-1]) || all[i].Time.Before(all[i-1].Time) {
			return roundUp(all[i].Time, time.Second)
		}
	}
	return time.Time{}
}

// MarshalJSON implements json.Marshaler.
func (all Checkpoints) MarshalJSON() ([]byte, error) {
	var differences []int64
	var millis, revision int64
	for _, c := range all {
		differences = append(differences, c.Time.UnixMilli()-millis, c.Revision-revision)
		millis = c.Time.UnixMilli()
		revision = c.Revision
	}
	return json.Marshal(differences)
}

// UnmarshalJSON implements json.Unmarshaler.
func (all *Checkpoints) UnmarshalJSON(stored []byte) error {
	const lastMilli = 1 << 47 // a later time could not be printed as JSON
	var differences []int64
	if err := json.Unmarshal(stored, &differences); err != nil {
		return err
	}

	*all = nil
	var millis, revision int64
	for pair := range slices.Chunk(differences, 2) {
		millis += pair[0]
		revision += pair[len(pair)-1]
		isTime := millis >= 0 && millis <= lastMilli
		if len(pair) != 2 || !isTime || revision < max(1, all.Last().Revision) {
			return errors.New("the checkpoints are not pairs of a time and a rising revision")
		}
		*all = append(*all, Checkpoint{time.UnixMilli(millis).UTC(), revision})
	}

	return nil
}
