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
func (cs Checkpoints) Add(c Checkpoint) Checkpoints {
	if n := len(cs); n >= 2 && cs[n-2].Revision == c.Revision && !c.Time.Before(cs[n-1].Time) {
		cs = cs[:n-1]
	}
	return append(slices.Clip(cs[max(0, len(cs)+1-maxCheckpoints):]), c)
}

// Extended returns the list with those of other checkpoints that follow its last one, and have one of the revisions
// from..to.
func (cs Checkpoints) Extended(other Checkpoints, from, to int64) Checkpoints {
	for _, c := range other {
		last := cs.Last()
		isNew := c.Revision > last.Revision || (c.Revision == last.Revision && c.Time.After(last.Time))
		if isNew && c.Revision >= from && c.Revision <= to {
			cs = cs.Add(c)
		}
	}
	return cs
}

// From returns the checkpoints with at least this revision. The last one always remains.
func (cs Checkpoints) From(revision int64) Checkpoints {
	for len(cs) > 1 && cs[0].Revision < revision {
		cs = cs[1:]
	}
	return cs
}

// Last returns the zero value if there is no checkpoint.
func (cs Checkpoints) Last() Checkpoint {
	if len(cs) == 0 {
		return Checkpoint{}
	}
	return cs[len(cs)-1]
}

// continues reports whether the times between an earlier checkpoint and c can be restored.
func (c Checkpoint) continues(earlier Checkpoint) bool {
	return c.Revision == earlier.Revision || c.Time.Sub(earlier.Time).Abs() <= snapring.MaxCheckpointAge
}

// EndOfLastPause returns the time of the last checkpoint that does not continue its predecessor, or zero.
func (cs Checkpoints) EndOfLastPause() time.Time {
	for i := len(cs) - 1; i > 0; i-- {
		if !cs[i].continues(cs[i-1]) || cs[i].Time.Before(cs[i-1].Time) {
			return roundUp(cs[i].Time, time.Second)
		}
	}
	return time.Time{}
}

// MarshalJSON implements json.Marshaler.
func (cs Checkpoints) MarshalJSON() ([]byte, error) {
	var differences []int64
	var millis, revision int64
	for _, c := range cs {
		differences = append(differences, c.Time.UnixMilli()-millis, c.Revision-revision)
		millis = c.Time.UnixMilli()
		revision = c.Revision
	}
	return json.Marshal(differences)
}

// UnmarshalJSON implements json.Unmarshaler.
func (cs *Checkpoints) UnmarshalJSON(stored []byte) error {
	const lastMilli = 1 << 47 // a later time could not be printed as JSON
	var differences []int64
	if err := json.Unmarshal(stored, &differences); err != nil {
		return err
	}

	*cs = nil
	var millis, revision int64
	for pair := range slices.Chunk(differences, 2) {
		millis += pair[0]
		revision += pair[len(pair)-1]
		isTime := millis >= 0 && millis <= lastMilli
		if len(pair) != 2 || !isTime || revision < max(1, cs.Last().Revision) {
			return errors.New("the checkpoints are not pairs of a time and a rising revision")
		}
		*cs = append(*cs, Checkpoint{time.UnixMilli(millis).UTC(), revision})
	}

	return nil
}
