package remoterestore

import (
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

func TestScreens(t *testing.T) {
	taken := time.Date(2026, 12, 19, 12, 0, 0, 0, time.UTC)
	stored := backup.Stored{Store: backup.Directory("/d"), Name: "a.db.age", Size: 33000, Cluster: 1, Revision: 7, Time: taken}

	screens := map[string]screen.Drawer{
		"no-quorum": newPreview(backup.Choice{Stored: stored}, "n1", []string{"The old hosts are off"}, false, taken.Add(time.Hour)),
	}
	datadriven.RunTest(t, "testdata/screens.txt", func(_ *testing.T, d *datadriven.TestData) string {
		return screen.Terminal{Width: 80}.Render(screens[d.Cmd])
	})
}
