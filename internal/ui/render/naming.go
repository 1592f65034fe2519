package render

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"

	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// naming is how a sentence refers to hosts and members.
type naming int

const (
	inPipe    naming = iota // by quoted names, and by IDs
	inSummary               // by plain names, in a line that scripts read
	onScreen                // by plain names, where they are unambiguous, and with the address of a machine ID
)

func (n naming) host(name string) string {
	isPlain := name != "" && format.ShellWord(name) == name
	if n != inPipe && isPlain {
		return name
	}
	return strconv.Quote(name)
}

func (n naming) member(c joiner.Cluster, id joiner.ID) string {
	i := slices.IndexFunc(c.Members, func(m joiner.Member) bool { return m.ID == id })
	if n == inPipe || i < 0 || c.Members[i].Name == "" {
		return id.String()
	}

	name := c.Members[i].Name
	if slices.ContainsFunc(c.Members, func(m joiner.Member) bool { return m.ID != id && m.Name == name }) {
		return n.hostOf(c.Members[i]) + " (" + id.String() + ")"
	}
	return n.hostOf(c.Members[i])
}

// hostOf adds the address to a name that is a machine ID.
func (n naming) hostOf(m joiner.Member) string {
	if n == onScreen && format.IsMachineID(m.Name) && len(m.PeerURLs) > 0 {
		if u, err := url.Parse(m.PeerURLs[0]); err == nil {
			return m.Name + " at " + n.host(u.Hostname())
		}
	}
	return n.host(m.Name)
}

// hostIn is like hostOf, for a record that has only the name of a member.
func (n naming) hostIn(c joiner.Cluster, name string) string {
	if i := slices.IndexFunc(c.Members, func(m joiner.Member) bool { return m.Name == name }); i >= 0 {
		return n.hostOf(c.Members[i])
	}
	return n.host(name)
}

// MemberName returns what a terminal calls a member.
func MemberName(c joiner.Cluster, id joiner.ID) string { return onScreen.member(c, id) }

// dataOwner names the member whose data this host has. A screen omits its cluster if that is the only one found.
func (n naming) dataOwner(o joiner.Observation) string {
	isOnlyCluster := len(o.Clusters) == 1 && o.Clusters[0].ID == o.Disk.ClusterID
	if n == onScreen && isOnlyCluster {
		return "member " + n.member(o.Clusters[0], o.Disk.MemberID)
	}
	return fmt.Sprintf("member %s in cluster %s", o.Disk.MemberID, o.Disk.ClusterID)
}
