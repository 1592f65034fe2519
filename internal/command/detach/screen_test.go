package detach

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

func TestScreens(t *testing.T) {
	two := []step{{text: "copy the drop-in"}, {text: "reload systemd"}}

	screentest.Run(t, "testdata/screen.txt", map[string]screen.Drawer{
		"dry-run": report{unit: "etcd.service", steps: two, isDryRun: true, args: Command{}.args()},
		"failed":  report{unit: "etcd.service", steps: two, done: 1},
		"done":    report{unit: "etcd.service", steps: two, done: 2, copies: []fileCopy{{to: "/etc/etcd/etcd.yml"}}},
	})
}
