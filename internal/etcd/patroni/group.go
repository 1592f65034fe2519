package patroni

import (
	"fmt"
	"slices"
	"strings"
)

// Group is a set of clusters to which the same message applies.
type Group struct {
	Text     string
	Clusters []Cluster
}

// An etcd may serve hundreds of clusters, and a report must stay readable.
const (
	maxGroups   = 5
	maxPerGroup = 5
)

// GroupBy groups the clusters by their text, and returns at most maxGroups groups. It omits clusters whose text is
// empty.
func GroupBy(clusters []Cluster, text func(Cluster) string) (groups []Group) {
	for _, c := range clusters {
		message := text(c)
		i := slices.IndexFunc(groups, func(g Group) bool { return g.Text == message })
		switch {
		case i >= 0:
			groups[i].Clusters = append(groups[i].Clusters, c)
		case message != "" && len(groups) < maxGroups:
			groups = append(groups, Group{message, []Cluster{c}})
		}
	}
	return groups
}

func (g Group) listed() []Cluster { return g.Clusters[:min(len(g.Clusters), maxPerGroup)] }

// String returns the names of the first few clusters, followed by the text.
func (g Group) String() string {
	var dirs []string
	for _, c := range g.listed() {
		dirs = append(dirs, fmt.Sprintf("%.100s", c.Dir))
	}
	names := strings.Join(dirs, ", ")
	if left := len(g.Clusters) - len(dirs); left > 0 {
		names += fmt.Sprintf(" and %d more", left)
	}
	return names + ": " + g.Text
}

// HowToSet returns the advice to change dynamic settings, such as ttl=30, in the clusters that String lists. It
// uses --quiet because patronictl otherwise needs a pager.
func (g Group) HowToSet(settings ...string) string {
	return g.HowToRun("edit-config --force --quiet --set " + strings.Join(settings, " --set "))
}

// HowToRun returns the advice to run a patronictl command for the clusters that String lists.
func (g Group) HowToRun(verb string) string {
	return onNode(g.listed()) + strings.Join(patronictl(verb, g.listed()), "; ")
}
