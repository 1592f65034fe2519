package patroni

import (
	"fmt"
	"slices"
	"strings"
)

// Group is the clusters of which there is the same to say.
type Group struct {
	Text     string
	Clusters []Cluster
}

// An etcd may serve hundreds of clusters, and a report must stay readable.
const (
	mostGroups   = 5
	mostPerGroup = 5
)

// GroupBy returns the first groups of clusters with the same text. It leaves out those whose text is empty.
func GroupBy(clusters []Cluster, text func(Cluster) string) (groups []Group) {
	for _, c := range clusters {
		said := text(c)
		i := slices.IndexFunc(groups, func(g Group) bool { return g.Text == said })
		switch {
		case i >= 0:
			groups[i].Clusters = append(groups[i].Clusters, c)
		case said != "" && len(groups) < mostGroups:
			groups = append(groups, Group{said, []Cluster{c}})
		}
	}
	return groups
}

func (g Group) named() []Cluster { return g.Clusters[:min(len(g.Clusters), mostPerGroup)] }

// String returns the text after the names of the first clusters.
func (g Group) String() string {
	var dirs []string
	for _, c := range g.named() {
		dirs = append(dirs, fmt.Sprintf("%.100s", c.Dir))
	}
	names := strings.Join(dirs, ", ")
	if left := len(g.Clusters) - len(dirs); left > 0 {
		names += fmt.Sprintf(" and %d more", left)
	}
	return names + ": " + g.Text
}

// HowToSet returns the advice to change dynamic settings, such as ttl=30, of the clusters that a group names.
// Without --quiet, patronictl wants a pager.
func (g Group) HowToSet(settings ...string) string {
	return g.HowToRun("edit-config --force --quiet --set " + strings.Join(settings, " --set "))
}

// HowToRun returns the advice to run a command of patronictl for the clusters that a group names.
func (g Group) HowToRun(verb string) string {
	return onNode(g.named()) + strings.Join(patronictl(verb, g.named()), "; ")
}
