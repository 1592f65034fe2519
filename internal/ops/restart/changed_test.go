package restart

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestMissingWALFileIsAReasonOnAnAdoptedHost: such a host has no record of etcd's start, so it knows no other reason.
func TestMissingWALFileIsAReasonOnAnAdoptedHost(t *testing.T) {
	s := settings.Settings{Config: &conffile.Config{}, Policy: joiner.Policy{DataDir: t.TempDir(), WALDir: t.TempDir()}}
	h, err := host.New(s, logging.NewQuietReporter(), host.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()

	unit := etcdunit.Of(generator.Unit{Name: "adopted.service", Up: true})
	unit.Manager = struct{ etcdunit.Manager }{}
	if got := Reasons(t.Context(), h, unit, joiner.Observation{}); got != nil {
		t.Errorf("got %q, want the reasons to be unknown", got)
	}

	failed, then := filepath.Join(s.Policy.WALDir, "0.tmp"), time.Now().Add(-time.Hour)
	if err := errors.Join(os.WriteFile(failed, nil, 0o600), os.Chtimes(failed, then, then)); err != nil {
		t.Fatal(err)
	}
	if got := Reasons(t.Context(), h, unit, joiner.Observation{}); len(got) != 1 || !strings.Contains(got[0], "WAL file") {
		t.Errorf("got %q, want only the WAL file", got)
	}
}
