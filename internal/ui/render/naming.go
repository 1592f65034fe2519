package render

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"

	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// hostName quotes a name that is not a plain word.
func hostName(name string) string {
	isPlain := name != "" && format.ShellWord(name) == name
	if isPlain {
		return name
	}
	return strconv.Quote(name)
}

// MemberName calls a member by its name, and by its ID where that is ambiguous.
func MemberName(c joiner.Cluster, id joiner.ID) string {
	i := slices.IndexFunc(c.Members, func(m joiner.Member) bool { return m.ID == id })
	if i < 0 || c.Members[i].Name == "" {
		return id.String()
	}

	name := c.Members[i].Name
	if slices.ContainsFunc(c.Members, func(m joiner.Member) bool { return m.ID != id && m.Name == name }) {
		return hostOf(c.Members[i]) + " (" + id.String() + ")"
	}
	return hostOf(c.Members[i])
}

// hostOf adds the address to a name that is a machine ID.
func hostOf(m joiner.Member) string {
	if format.IsMachineID(m.Name) && len(m.PeerURLs) > 0 {
		if u, err := url.Parse(m.PeerURLs[0]); err == nil {
			return m.Name + " at " + hostName(u.Hostname())
		}
	}
	return hostName(m.Name)
}

// hostIn is like hostOf, for a record that has only the name of a member.
func hostIn(c joiner.Cluster, name string) string {
	if i := slices.IndexFunc(c.Members, func(m joiner.Member) bool { return m.Name == name }); i >= 0 {
		return hostOf(c.Members[i])
	}
	return hostName(name)
}

// dataOwner names the member whose data this host has. It omits its cluster if that is the only one found.
func dataOwner(o joiner.Observation) string {
	isOnlyCluster := len(o.Clusters) == 1 && o.Clusters[0].ID == o.Disk.ClusterID
	if isOnlyCluster {
		return "member " + MemberName(o.Clusters[0], o.Disk.MemberID)
	}
	return fmt.Sprintf("member %s in cluster %s", o.Disk.MemberID, o.Disk.ClusterID)
}
