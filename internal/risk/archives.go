package risk

import (
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// leftArchives names the data that the hosts of a group have archived after a power-off. Nothing deletes it.
// It is of no use once the cluster has several sound copies again.
func leftArchives(f Facts) (all []Risk) {
	hasCopies := f.Status.Quorum && f.Status.Healthy > 1 && len(f.Status.Alarms()) == 0 && len(f.Hashes.Differing) == 0
	for _, m := range f.Status.Cluster.Members {
		h := f.host(m.ID)
		if h.LeftArchives == 0 {
			continue
		}
		urgency := Advice
		text := fmt.Sprintf("the host of %s keeps the data from before %s", named(m), format.Count(h.LeftArchives, "power-off", "power-offs"))
		if h.ArchivesFillDisk {
			urgency, text = Soon, text+", which takes more space than is free on its disk"
		}
		remedy := "The cluster has newer copies, so delete it. "
		if !hasCopies {
			remedy = "Delete it once two voters are healthy, no alarm is raised and no data differs. "
		}
		all = append(all, aboutMember(m, LeftArchives, urgency, text, remedy+f.deleteArchives(m)))
	}
	return all
}

// deleteArchives names only paths of this host, because any client may have written a note.
func (f Facts) deleteArchives(m joiner.Member) string {
	if m.ID != f.Status.Self || len(f.LeftArchives) == 0 {
		return "For the command, run on that host: elastic-etcd doctor"
	}
	words := make([]string, len(f.LeftArchives))
	for i, path := range f.LeftArchives {
		words[i] = format.ShellWord(path)
	}
	return "Run: rm -r -- " + strings.Join(words, " ")
}
