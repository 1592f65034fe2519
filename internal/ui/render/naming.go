package render

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// naming is how a sentence refers to hosts and members.
type naming int

const (
	inPipe   naming = iota // by quoted names, and by IDs
	onScreen               // by plain names, where they are unambiguous
)

func (n naming) host(name string) string {
	isPlain := name != "" && format.ShellWord(name) == name
	if n == onScreen && isPlain {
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
		return n.host(name) + " (" + id.String() + ")"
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
