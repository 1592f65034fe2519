package advice

import "github.com/sttts/elastic-etcd/internal/util/format"

// Warning is a message about something that does not stop a command. Its hint may be empty.
type Warning struct {
	Text string
	Hint Advice
}

// String returns the warning on one line.
func (w Warning) String() string { return format.WithHint(w.Text, w.Hint.String()) }

// MarshalText makes a warning a string in JSON.
func (w Warning) MarshalText() ([]byte, error) { return []byte(w.String()), nil }

// Equal reports whether two warnings read the same.
func (w Warning) Equal(other Warning) bool { return w.String() == other.String() }
