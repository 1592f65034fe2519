package snapshot

import (
	"errors"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestScreens(t *testing.T) {
	const cluster = 0x7bf295af7743bf71
	name := snapdir.Name{At: noon, Cluster: cluster, Revision: 4711}.String()
	stored := backup.Stored{Store: backup.Directory("/d"),
		Name: name, Size: 33000, Cluster: cluster, Timeline: snapcatalog.Timeline{ID: ownID, Cluster: cluster}, Quorum: true, Time: noon, Revision: 4711,
		Members: []string{"", "n1"}, Checkpoints: snapcatalog.Checkpoints{{Time: noon.Add(-time.Hour), Revision: 4000}, {Time: noon, Revision: 4711}}}
	unverified := stored
	unverified.Unverified = errors.New("no secret")

	listing := backup.Listing{Snapshots: []backup.Stored{stored}}
	query := snapcatalog.Query{Now: noon.Add(time.Minute)}
	file := snapfile.Snapshot{
		File: "/d/" + name, Size: 33000, Revision: 4711, Etcd: joiner.Version{Major: 3, Minor: 5}, Members: []snapfile.Member{{Name: "n1"}, {ID: 0xab}},
	}

	screens := map[string]screen.Drawer{
		"list":            NewList(listing, query),
		"list-unverified": NewList(backup.Listing{Snapshots: []backup.Stored{unverified}}, query),
		"write":           WriteResult{Snapshot: file, Written: WrittenFile{File: "/root/a.db", Size: 33000}},
		"prune":           PlanPruning(listing, listing.Snapshots, query),
		"serve":           DrillResult{Snapshot: file, Restore: Restored{Keys: 2, Seconds: 1.2, Etcd: "3.5.21", Alarms: []string{"NOSPACE"}, Endpoint: "unix:///s"}},
	}
	screentest.Run(t, "testdata/screens.txt", screens)
}
