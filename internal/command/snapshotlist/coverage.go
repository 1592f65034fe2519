package snapshotlist

import (
	"fmt"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Window is a period in which --at accepts every time.
type Window struct {
	Timeline      catalog.TimelineID `json:"timeline"`
	From          time.Time          `json:"from"`
	Until         time.Time          `json:"until"`
	FromRevision  int64              `json:"from_revision"`
	UntilRevision int64              `json:"until_revision"`
}

func windowsOf(entries []catalog.Entry, t catalog.Timeline) (all []Window) {
	for _, w := range catalog.HistoryOf(entries, t).Windows() {
		all = append(all, Window{t.ID, w.From.Time, w.Until.Time, w.From.Revision, w.Until.Revision})
	}
	return all
}

// maxWindows keeps the text short if etcd compacts between any two snapshots.
const maxWindows = 12

// coverage describes the frequent snapshots of a timeline. The times are in the zone in which --at reads them.
func (r Report) coverage(rows []Snapshot) string {
	var count int
	var size int64
	for _, s := range rows {
		if s.Frequent {
			count, size = count+1, size+s.Size
		}
	}
	var lines []string
	var previous time.Time
	for _, w := range r.Windows {
		if w.Timeline != rows[0].stored.Timeline.ID {
			continue
		}
		line := fmt.Sprintf("  from %s to %s (revisions %d to %d)",
			w.From.In(r.zone).Format(time.DateTime), w.Until.In(r.zone).Format(time.DateTime+" MST"), w.FromRevision, w.UntilRevision)
		if len(lines) > 0 {
			line += fmt.Sprintf(", after a gap of %s", w.From.Sub(previous))
		}
		lines, previous = append(lines, line), w.Until
	}
	if len(lines) == 0 {
		return ""
	}
	if more := len(lines) - maxWindows; more > 1 {
		lines = append([]string{lines[0], fmt.Sprintf("  ... %d more periods, which -o json lists", more)}, lines[more+1:]...)
	}
	return fmt.Sprintf("%s (%s) can restore any moment\n%s\n",
		format.Count(count, "frequent snapshot", "frequent snapshots"), format.Bytes(size), strings.Join(lines, "\n"))
}
