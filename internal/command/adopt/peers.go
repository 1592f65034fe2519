package adopt

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// checkPeers asks the hosts that etcd's initial-cluster names, but that are not in its member list. etcd ignores that
// setting once it has data, so a host that once ran alone stays a cluster of its own, and looks healthy from inside.
// file is the configuration that the host has or would get.
func checkPeers(ctx context.Context, h observer, t *etcdunit.Start, p joiner.Policy, file confwrite.File) (warnings []string, err error) {
	disk, err := h.ReadDisk()
	if err != nil || len(disk.Members) == 0 {
		return nil, nil // without a member list, there is nothing to compare
	}

	absent := host.AbsentPeers(t.Etcd, disk.Members, p)
	if len(absent) == 0 {
		return nil, nil
	}

	_, seen, _ := h.Observe(ctx) // without it, there are no rivals
	seen.Sightings = joiner.OfListed(h.Survey(ctx, absent, joiner.Observation{}), absent)
	other, found := otherCluster(seen.Sightings, disk.ClusterID, p.PeerURLs)
	switch {
	case found && listsAny(other.Members, p.PeerURLs):
		command, err := joinCommand(t.Name, p, file, other.Members)
		if err != nil {
			return nil, err
		}
		return nil, exit.Refused(fmt.Errorf("this host runs cluster %s, but %s, which its initial-cluster names, runs cluster %s and lists this host as a member, "+
			"so etcd logs \"cluster ID mismatch\"", disk.ClusterID, other.URL, other.Cluster)).
			WithHintf("the two clusters have different keys. To keep the other one, "+
				"copy the keys that you need from this host, and then move its data aside and let it join: %s",
				command)
	case len(seen.Rivals()) > 0:
		return nil, exit.Refused(fmt.Errorf("more than one cluster accepts writes: this host is one, and its initial-cluster leads to others at %s",
			format.List(seen.Rivals()))).WithHintf("if they are meant to be apart, remove them from initial-cluster, and restart etcd; " +
			"to see how to make them one, run: `elastic-etcd doctor`")
	case found:
		return []string{fmt.Sprintf("etcd's initial-cluster names %s, which belongs to another cluster, %s: "+
			"check that cluster %s is the one that your clients use", other.URL, other.Cluster, disk.ClusterID)}, nil
	case len(disk.Members) == 1:
		return []string{fmt.Sprintf("this host is a cluster of one, although etcd's initial-cluster also names %s: "+
			"if that host should be a member, start its etcd, and run this command again", absent[0].PeerURLs[0])}, nil
	}

	return nil, nil
}

// checkPeersOfAdopted is checkPeers for a host that has a configuration.
func (c Command) checkPeersOfAdopted(ctx context.Context, t *etcdunit.Target, conf *conffile.Config, file confwrite.File) ([]string, error) {
	s, err := c.Checker.Settings(ctx, conf)
	if err != nil {
		return nil, nil // the check of the configuration reports it, with the line
	}
	h, err := c.open(s)
	if err != nil {
		return nil, nil // likewise
	}
	defer h.Close()
	return checkPeers(ctx, h, t.NextWith(conf), s.Policy, file)
}

func listsAny(members []joiner.Member, peerURLs []string) bool {
	return slices.ContainsFunc(members, func(m joiner.Member) bool { return sharesURL(m.PeerURLs, peerURLs) })
}

func sharesURL(a, b []string) bool {
	return slices.ContainsFunc(a, func(url string) bool { return slices.Contains(b, url) })
}

// otherCluster returns the answer of a server that belongs to another cluster. It prefers a cluster that lists this host.
func otherCluster(seen []joiner.Sighting, own joiner.ID, ownURLs []string) (other joiner.Sighting, found bool) {
	for _, s := range seen {
		if s.Cluster == 0 || s.Cluster == own {
			continue
		}
		if listsAny(s.Members, ownURLs) {
			return s, true
		}
		other = s
		found = true
	}
	return other, found
}

// joinCommand returns the shell command with which this host leaves its own cluster, and joins the one of these members.
func joinCommand(unit string, p joiner.Policy, file confwrite.File, members []joiner.Member) (string, error) {
	var urls []string
	for _, m := range members {
		urls = append(urls, reachableURL(m))
	}

	slices.Sort(urls)
	flags := Flags{"endpoints": strings.Join(nonEmpty(urls...), ","), "cluster-size": strconv.Itoa(len(members))}
	file.Variables = slices.Concat(file.Variables, flags.Variables())
	text, err := file.Text()
	var lines []string
	for line := range strings.Lines(text) {
		lines = append(lines, format.ShellWord(strings.TrimSpace(line)))
	}

	return fmt.Sprintf(`systemctl stop %[1]s && %s && mkdir -p %s && printf '%%s\n' %s >%s && systemctl daemon-reload && systemctl start %[1]s`,
		format.ShellWord(unit), p.MoveAway("alone"), filepath.Dir(confwrite.Path), strings.Join(lines, " "), confwrite.Path), err
}
