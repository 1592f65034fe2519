package snapshot

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/testenv/fakering"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// hintForDamaged damages a file without changing its size, and returns the hint of the log of a named snapshot.
func (h *history) hintForDamaged(file, named string) string {
	h.t.Helper()
	content, err := os.ReadFile(file)
	if err := errors.Join(err, os.WriteFile(file, make([]byte, len(content)), 0o600)); err != nil {
		h.t.Fatal(err)
	}

	catalog := h.catalog()
	catalog.Command = []string{"elastic-etcd", "snapshot", "log", "/"}
	err = h.log("/").OfNamed(h.t.Context(), catalog, named, snapcatalog.Query{})
	refusal, isRefusal := errors.AsType[*exit.Error](err)
	if !isRefusal {
		h.t.Fatalf("OfNamed(%s) = %v, want a refusal", named, err)
	}
	return refusal.Hint.String()
}

func TestLogOfADamagedDailySnapshotNamesAnother(t *testing.T) {
	h := newHistory(t, ownID)
	h.Write("/a=1")
	intact := h.Save(h.dir, noon)
	h.Write("/a=2")
	damaged := h.Save(h.dir, noon)

	want := "run: elastic-etcd snapshot log / " + intact
	if got := h.hintForDamaged(damaged, filepath.Base(damaged)); !strings.HasSuffix(got, want) {
		t.Errorf("the hint is %q, want it to end in %q", got, want)
	}
}

func TestLogOfDamagedChangesNamesTheirDirectory(t *testing.T) {
	h := newHistory(t, ownID)
	ring := fakering.New(t, backup.Destination{Store: backup.Directory(h.dir)})
	ring.Tick("/a=1")
	ring.Tick("/a=2")
	listing, err := h.catalog().List(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	want := "run: elastic-etcd snapshot log / --timeline=" + string(fakering.Timeline) + " " + h.dir
	got := h.hintForDamaged(listing.Segments[0].Location(), listing.Snapshots[0].Name)
	if !strings.HasSuffix(got, want) {
		t.Errorf("the hint is %q, want it to end in %q", got, want)
	}

	l := h.log("/")
	l.Connect = nil
	if err := l.OfCatalog(t.Context(), h.catalog(), snapcatalog.Query{Timeline: fakering.Timeline}); err != nil {
		t.Errorf("the command of the hint fails with %v, want success", err)
	}
}
