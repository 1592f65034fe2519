package statedir

import (
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// The samples are never rewritten. They are from one member: while it ran with a quorum, and after it had started alone.
func TestStoredStartShowsItsQuorum(t *testing.T) {
	for _, c := range []struct {
		dir                       string
		isChecked, wasUnconfirmed bool
	}{
		{dir: "testdata/start-checked", isChecked: true},
		{dir: "testdata/start-unconfirmed", wasUnconfirmed: true},
	} {
		last := ReadLastStart(c.dir, "etcd.service", joiner.Policy{DataDir: "/var/lib/etcd/default"})
		if last.IsChecked != c.isChecked {
			t.Errorf("%s: IsChecked = %t, want %t", c.dir, last.IsChecked, c.isChecked)
		}
		if got := last.File().WasUnconfirmed(); got != c.wasUnconfirmed {
			t.Errorf("%s: WasUnconfirmed() = %t, want %t", c.dir, got, c.wasUnconfirmed)
		}
	}
}
