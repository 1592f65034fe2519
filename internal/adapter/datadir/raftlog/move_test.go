package raftlog

import (
	"io"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/internal/forge"
)

// TestMoveSnapshot gives the raft snapshots of real servers a new index and term. Nothing else may change.
func TestMoveSnapshot(t *testing.T) {
	for version, files := range forge.Real(t, "../testdata") {
		for name, file := range files {
			if !strings.HasSuffix(name, ".snap") {
				continue
			}
			var moved strings.Builder
			members, err := MoveSnapshot(&moved, io.NewSectionReader(strings.NewReader(file), 0, int64(len(file))), Mark{1 << 40, 99})
			s, unread := readSnapshot(moved.String())
			store := func(file string) string { return string(nestedMessage(nestedMessage([]byte(file), 2), 1)) }
			if err != nil || unread != nil || len(members) == 0 || s.Mark != (Mark{1 << 40, 99}) || store(moved.String()) != store(file) {
				t.Errorf("%s %s: %+v, %d bytes of members, %v, %v", version, name, s.Mark, len(members), err, unread)
			}
		}
	}
}
