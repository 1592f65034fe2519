package statedir

import (
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// OwnTimeline is the timeline that this host has last found in its member's database. It is a stored format.
type OwnTimeline struct {
	Cluster  joiner.ID            `json:"cluster"`
	Member   joiner.ID            `json:"member"`
	Timeline snapcatalog.Timeline `json:"timeline"`
	// Revision has written the timeline's key, so that a start finds it without reading the whole database.
	Revision int64 `json:"revision"`
	// DataCreated is when the directory member/ was created.
	DataCreated time.Time `json:"data_created"`
}

// IsOf reports whether the record is about the member of some data.
func (t OwnTimeline) IsOf(d joiner.Disk) bool {
	return t.Timeline.ID != "" && t.Cluster == d.ClusterID && t.Member == d.MemberID
}

// TimelineFile is the path of an OwnTimeline. The zero value stores nothing.
type TimelineFile string

// TimelineFileOf returns the record for a value of --history-dir, and for a data directory.
func TimelineFileOf(setting, dataDir string) TimelineFile {
	return TimelineFile(recordOfDataDir(setting, "timeline", dataDir))
}

// Read returns the zero value if the file is missing or damaged.
func (f TimelineFile) Read() OwnTimeline {
	t, _ := atomicfile.ReadJSON[OwnTimeline](string(f))
	return t
}

// Save replaces the record.
func (f TimelineFile) Save(t OwnTimeline) error {
	if f == "" {
		return nil
	}
	return atomicfile.WriteJSON(string(f), t, publicMode)
}

// Delete succeeds if there is no record.
func (f TimelineFile) Delete() error { return atomicfile.Remove(string(f)) }
