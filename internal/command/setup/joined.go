package setup

import (
	"cmp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/decisionlog"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// join is what the start of etcd has done to a cluster that already existed.
type join struct {
	wasAdded bool
	replaced []joiner.Member
	peerURLs []string // of this host
}

// readJoin finds out what the start of etcd has done since a time. That start runs in etcd's unit, so this reads the
// decisions that it has logged in the history directory. What cannot be read is left out of the report.
func readJoin(historyDir string, since time.Time) (j join) {
	dir := statedir.HistoryDir(historyDir)
	if dir == "" {
		return j
	}

	files, _ := decisionlog.Files(dir)
	for _, file := range files {
		if r, err := decisionlog.Read(file); err == nil && !r.Time.Before(since) {
			j.add(r)
		}
	}
	return j
}

func (j *join) add(r decisionlog.Record) {
	switch plan := r.Plans[0]; {
	case plan.Step == joiner.StepAdd:
		j.wasAdded, j.peerURLs = true, r.Policy.PeerURLs
	case plan.Step == joiner.StepRemove && plan.Member != nil:
		isSame := func(m joiner.Member) bool { return m.ID == plan.Member.ID }
		j.replaced = append(slices.DeleteFunc(j.replaced, isSame), *plan.Member) // each attempt has a record
	}
}

// without drops the members that the cluster still has from those that were replaced. The logged decision does not show
// whether a removal has happened, because a request can fail and still take effect.
func (j join) without(members []joiner.Member) join {
	j.replaced = slices.DeleteFunc(slices.Clone(j.replaced), func(gone joiner.Member) bool {
		return slices.ContainsFunc(members, func(m joiner.Member) bool { return m.ID == gone.ID })
	})
	return j
}

// replacedText names the members that this host has replaced, or is "".
func (j join) replacedText() string {
	var names []string
	for _, m := range j.replaced {
		name, address := cmp.Or(m.Name, m.ID.String()), firstHost(m.PeerURLs)
		switch {
		case address == firstHost(j.peerURLs):
			names = append(names, "the former member at its address")
		case address == name:
			names = append(names, format.ShellWord(name))
		default:
			names = append(names, format.ShellWord(name)+" at "+address)
		}
	}

	if names == nil {
		return ""
	}
	return "This host has replaced " + format.List(names) + "."
}

// updateClients is nil unless an address has left the cluster.
func (j join) updateClients() advice.Advice {
	own := firstHost(j.peerURLs)
	var gone []string
	for _, m := range j.replaced {
		if address := firstHost(m.PeerURLs); address != own {
			gone = append(gone, address)
		}
	}

	if gone == nil {
		return nil
	}
	return advice.Of("The clients' lists of hosts, such as etcd3.hosts of Patroni, are now stale: "+
		"put %s in place of %s. To print the current list, run: `elastic-etcd endpoints --no-scheme`",
		own, format.List(gone))
}

func firstHost(urls []string) string {
	if len(urls) == 0 {
		return ""
	}
	return hostOf(urls[0])
}
