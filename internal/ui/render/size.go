package render

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// sizeJSON is the size that resize has set.
type sizeJSON struct {
	Members *int        `json:"members"`
	Ignored *string     `json:"ignored"`
	Differ  []joiner.ID `json:"files_differ"`
}

func newSizeJSON(s joiner.Status) *sizeJSON {
	c := s.Cluster
	if c.Resized == (joiner.Resized{}) {
		return nil
	}
	out := &sizeJSON{Members: format.OrNull(c.Size), Ignored: format.OrNull(c.SizeIgnored), Differ: []joiner.ID{}}
	for _, m := range membersWithOtherSize(s) {
		out.Differ = append(out.Differ, m.ID)
	}
	return out
}

// sizeLine describes the size that resize has set, or returns "" if there is none.
func sizeLine(s joiner.Status) string {
	c := s.Cluster
	if c.SizeIgnored != "" {
		return "warning: " + c.SizeWarning()
	}
	if c.Size == 0 {
		return ""
	}
	text := fmt.Sprintf("the size is %d, set by elastic-etcd resize", c.Size)
	if room := c.Size - len(c.Members); room > 0 {
		text += fmt.Sprintf(", so %d more may join", room)
	} else if room < 0 {
		text += fmt.Sprintf(", so %d should leave", -room)
	}
	var files []string
	for _, m := range membersWithOtherSize(s) {
		files = append(files, fmt.Sprintf("%q (%d)", m.Name, s.FileSizes[m.ID]))
	}
	if len(files) > 0 {
		text += "; it overrides the size configured on " + strings.Join(files, ", ")
	}
	return text
}

// membersWithOtherSize returns the members whose hosts are configured with a different size than the cluster-wide one.
func membersWithOtherSize(s joiner.Status) []joiner.Member {
	return slices.DeleteFunc(rollout.ByName(s.Cluster.Members), func(m joiner.Member) bool {
		return s.FileSizes[m.ID] <= 0 || s.FileSizes[m.ID] == s.Cluster.Size
	})
}
