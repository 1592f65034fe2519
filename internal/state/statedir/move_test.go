package statedir

import (
	"net/netip"
	"os"
	"testing"
)

func TestMoveFile(t *testing.T) {
	want := Move{Current: netip.MustParseAddr("10.0.0.7"), GivenUp: netip.MustParseAddr("10.0.0.1")}
	if got := MoveFile("testdata/move-1.json").Read(); got != want {
		t.Errorf("format 1 reads as %+v", got)
	}

	f := MoveFileOf(t.TempDir(), "/var/lib/etcd")
	if err := f.Save(want); err != nil || f.Read() != want {
		t.Errorf("saved: %+v, %v", f.Read(), err)
	}

	if err := f.Save(Move{}); err != nil {
		t.Fatal(err)
	}

	if _, err := os.Stat(string(f)); err == nil {
		t.Error("the empty record is a file")
	}
}
