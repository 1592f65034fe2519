package joiner

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// The values of etcd's --initial-cluster-state.
const (
	StateNew      = "new"
	StateExisting = "existing"
)

// EtcdConfig is the etcd configuration that a decision results in. Other packages
// render it for a shell, a unit or a command line.
type EtcdConfig struct {
	Name                     string
	DataDir                  string
	WALDir                   string // "" = below the data directory
	InitialAdvertisePeerURLs []string
	InitialCluster           []Peer // empty when etcd resumes from its data directory
	InitialClusterState      string // StateNew or StateExisting
	InitialClusterToken      string // only for a bootstrap
	// More holds additional settings, which are derived from this host's address and the cluster's secret. No decision
	// depends on them.
	More []Setting `json:"-"`
}

// Peer is one "name=url[,name=url]" entry of an initial cluster.
type Peer struct {
	Name string   `json:"name"`
	URLs []string `json:"urls"`
}

// String returns the peer in the format of --initial-cluster.
func (p Peer) String() string {
	pairs := make([]string, len(p.URLs))
	for i, u := range p.URLs {
		pairs[i] = p.Name + "=" + u
	}
	return strings.Join(pairs, ",")
}

// Setting is one etcd setting. Flag is its flag name, such as "data-dir".
type Setting struct{ Flag, Value string }

// Settings returns all non-empty settings in a fixed order. An empty setting must be
// omitted: since etcd 3.4, an empty variable counts as set.
func (c EtcdConfig) Settings() []Setting {
	all := []Setting{
		{"name", c.Name},
		{"data-dir", c.DataDir},
		{"wal-dir", c.WALDir},
		{"initial-advertise-peer-urls", strings.Join(c.InitialAdvertisePeerURLs, ",")},
		{"initial-cluster", initialCluster(c.InitialCluster)},
		{"initial-cluster-state", c.InitialClusterState},
		{"initial-cluster-token", c.InitialClusterToken},
	}
	all = append(all, c.More...)
	set := all[:0]
	for _, s := range all {
		if s.Value != "" {
			set = append(set, s)
		}
	}
	return set
}

func initialCluster(peers []Peer) string {
	entries := make([]string, len(peers))
	for i, p := range peers {
		entries[i] = p.String()
	}
	return strings.Join(entries, ",")
}

// plainName matches names that never need quoting.
var plainName = regexp.MustCompile(`^[A-Za-z0-9._:@-]+$`)

// memberList returns the initial cluster of a joining host. It contains every member,
// even dead or unstarted ones and learners. Otherwise etcd fails with "member count is
// unequal". etcd ignores the names of other members but merges equal ones, so the names
// are made unique.
func memberList(name string, self ID, members []Member) []Peer {
	taken := map[string]bool{name: true}
	list := make([]Peer, 0, len(members))
	for _, m := range slices.SortedFunc(slices.Values(members), func(a, b Member) int { return cmp.Compare(a.ID, b.ID) }) {
		p := Peer{Name: name, URLs: slices.Sorted(slices.Values(m.PeerURLs))}
		if m.ID != self {
			p.Name = listName(m, taken)
			taken[p.Name] = true
		}
		list = append(list, p)
	}
	slices.SortStableFunc(list, func(a, b Peer) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

func listName(m Member, taken map[string]bool) string {
	if plainName.MatchString(m.Name) && !taken[m.Name] {
		return m.Name
	}
	byID := "member-" + m.ID.String()
	for taken[byID] {
		byID += "-"
	}
	return byID
}
