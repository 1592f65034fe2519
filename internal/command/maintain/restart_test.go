package maintain

import (
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestReturnNeedsLock(t *testing.T) {
	old, moved := []string{"https://10.0.0.1:2380"}, []string{"https://10.0.0.7:2380"}
	for name, c := range map[string]struct {
		voters       int
		entry        []string
		quorum, want bool
	}{
		"alone":                              {1, moved, true, false},
		"one of two":                         {2, moved, true, false},
		"one of three":                       {3, moved, true, true},
		"a quorum before promote":            {3, old, true, true},
		"it has served, and finds no quorum": {3, moved, false, true},
		"it has never found a quorum":        {3, old, false, false},
	} {
		d := joiner.Disk{MemberID: 1, Members: make([]joiner.Member, c.voters)}
		d.Members[0] = joiner.Member{ID: 1, PeerURLs: c.entry}
		if got := returnNeedsLock(d, joiner.Status{Quorum: c.quorum}, moved); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
