package format

import (
	"encoding/json"
	"fmt"
	"time"
)

// ZonedTime is the layout of a time in a message.
const ZonedTime = time.DateTime + " MST"

// State is the moment of the keys that a command reads or restores.
type State struct {
	Revision int64     `json:"revision"`
	Time     time.Time `json:"time,omitzero"` // at which the revision was current; zero if that is unknown
	// IsEarlier means that Time is only an upper bound, because etcd records no time for a revision.
	IsEarlier bool `json:"earlier,omitempty"`
	IsLater   bool `json:"later,omitempty"` // Time is only a lower bound
}

// Describe names the revision, the time and the age, in the time zone of now.
func (s State) Describe(now time.Time) string {
	return fmt.Sprintf("revision %d, from %s", s.Revision, s.When(now))
}

// When is like Describe, without the revision.
func (s State) When(now time.Time) string {
	at := s.Time.In(now.Location()).Format(ZonedTime)
	age := now.Sub(s.Time).Truncate(time.Second)
	ago := max(age, time.Second).String() + " ago"
	if hours := int(age.Hours()); hours >= 24 {
		ago = fmt.Sprintf("%s %dh ago", Count(hours/24, "day", "days"), hours%24)
	}

	switch {
	case s.Time.IsZero():
		return "an unknown time"
	case age < 0:
		return at + ", which is in the future by this machine's clock"
	case s.IsLater:
		return "after " + at + ", less than " + ago
	case age == 0 && s.IsEarlier:
		return "before " + at + ", which was less than " + ago
	case age == 0:
		return at + ", less than " + ago
	case s.IsEarlier:
		return "before " + at + ", more than " + ago
	}

	return at + ", " + ago
}

// StoredState is a State whose JSON has no age.
type StoredState State

// MarshalJSON adds the age.
func (s State) MarshalJSON() ([]byte, error) {
	var age *int64
	if !s.Time.IsZero() {
		age = new(int64(time.Since(s.Time).Seconds()))
	}
	return json.Marshal(struct {
		StoredState
		Age *int64 `json:"age_seconds,omitempty"`
	}{StoredState(s), age})
}
