package restore

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestForkWarnsOfUnreadableDirectory(t *testing.T) {
	dir := t.TempDir()
	// Unlike a lack of permissions, a loop also stops root.
	if err := os.Symlink("loop", filepath.Join(dir, "loop")); err != nil {
		t.Fatal(err)
	}

	var s settings.Settings
	s.Policy.Restore = &joiner.Restoring{}
	for name, want := range map[string]bool{"loop": true, "absent": false, ".": false} {
		var out strings.Builder
		log := logrus.New()
		log.SetOutput(&out)
		var op Opened
		op.Snapshot.File = filepath.Join(dir, name, "snapshot.db")
		op.newFork(t.Context(), s, snapcatalog.Restore{}, log)
		if strings.Contains(out.String(), "this restore is not recorded") != want {
			t.Errorf("%s: the log is %q, want a warning: %t", name, out.String(), want)
		}
	}
}
