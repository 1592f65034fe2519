package risk

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// An outdated etcd is only advice, so that it does not change the exit status of doctor.
func TestOutdatedEtcd(t *testing.T) {
	for minor, want := range map[int64]bool{0: false, 2: true, 3: true, 4: false} {
		f := healthy(3)
		member(f, 2).Version = joiner.Version{Major: 3, Minor: minor}
		got := false
		for _, r := range Find(*f) {
			pointsToPage := strings.Contains(r.Remedy.String(), "docs/move.md")
			got = got || (r.Code == OutdatedEtcd && r.Urgency == Advice && pointsToPage)
		}
		if got != want {
			t.Errorf("with a member of etcd 3.%d, Find advises a move: %t, want %t", minor, got, want)
		}
	}
}
