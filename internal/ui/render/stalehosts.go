package render

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// staleHostsJSON describes a --hosts list in which few entries are still members.
type staleHostsJSON struct {
	Listed  int     `json:"listed"`
	Members int     `json:"members"`
	Hosts   string  `json:"hosts"`
	Setup   *string `json:"setup"`
}

func newStaleHostsJSON(s joiner.Status) *staleHostsJSON {
	if s.StaleHosts == nil {
		return nil
	}
	out := &staleHostsJSON{Listed: s.StaleHosts.Listed, Members: s.StaleHosts.Members, Hosts: strings.Join(hostEntries(s.Cluster), ",")}
	if s.StaleHosts.HasSecret {
		out.Setup = new(setupWithSecret + newHostFlags(s.Cluster, s.StaleHosts.Size))
	}
	return out
}

// StaleHostsText describes s.StaleHosts, which must not be nil.
func StaleHostsText(s joiner.Status) string {
	if s.StaleHosts.Members == 0 {
		return "--hosts names none of the members, so a new host does not find the cluster"
	}
	return fmt.Sprintf("--hosts names %d of the %d members, and a new host finds the cluster only while one of those is running",
		s.StaleHosts.Members, len(s.Cluster.Members))
}

const setupWithSecret = "elastic-etcd setup --secret-file etcd.secret "

// CurrentHostsLine returns the setup command that replaces a stale --hosts. That command needs a secret, and refuses to
// override a hook, so without a secret or with a hook, CurrentHostsLine returns only the flags.
func CurrentHostsLine(s joiner.Status) string {
	flags := newHostFlags(s.Cluster, s.StaleHosts.Size)
	if !s.StaleHosts.HasSecret || s.StaleHosts.HasHook {
		return flags
	}
	return "elastic-etcd setup " + flags
}

// newHostFlags returns the flags with which a new host finds and joins a cluster of the given size.
func newHostFlags(c joiner.Cluster, size int) string {
	entries := hostEntries(c)
	line := "--hosts " + format.ShellWord(strings.Join(entries, ","))
	if size >= 0 && size != len(entries) {
		line += " --cluster-size " + strconv.Itoa(size)
	}
	if port := clientPort(c); port != "" && port != "2379" {
		line += " --client-port " + port
	}
	return line
}

// hostEntries returns the voters in the syntax of --hosts. An entry includes the member's name where necessary, so
// that the member keeps its name if it is later configured with this list.
func hostEntries(c joiner.Cluster) (entries []string) {
	for _, m := range c.Members {
		if m.Learner || len(m.PeerURLs) == 0 {
			continue
		}
		u, err := url.Parse(m.PeerURLs[0])
		if err != nil {
			continue
		}
		entry := strings.TrimSuffix(u.Host, ":"+strconv.Itoa(address.PeerPort))
		h, valid := oneHost(entry)
		if _, nameFits := oneHost(m.Name + "=" + entry); nameFits && m.Name != h.MemberName() {
			entry = m.Name + "=" + entry
		}
		if valid {
			entries = append(entries, entry)
		}
	}

	slices.Sort(entries)
	return entries
}

// oneHost reads text as exactly one entry of --hosts.
func oneHost(text string) (address.Host, bool) {
	hosts, err := address.ParseHosts(text)
	if err != nil || len(hosts) != 1 {
		return address.Host{}, false
	}
	return hosts[0], true
}

// clientPort returns the first client port of a member, or "".
func clientPort(c joiner.Cluster) string {
	for _, m := range c.Members {
		for _, raw := range m.ClientURLs {
			if u, err := url.Parse(raw); err == nil {
				return u.Port()
			}
		}
	}
	return ""
}
