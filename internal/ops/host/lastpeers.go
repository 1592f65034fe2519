package host

// The list in --hosts goes stale as hosts are replaced. A member finds the others through its data, so it also records
// their addresses outside of the data directory, in case it loses that. It does so only with a secret, which keeps it from
// joining a stranger's cluster that has taken over one of these addresses.

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/joiner"
)

func peersFile(s settings.Settings) statedir.PeersFile {
	joinsByList := len(s.Sources.Listed) > 0 && s.Sources.Bootstrap.Flag == ""
	if s.CAs == nil || !joinsByList {
		return ""
	}
	return statedir.PeersFileOf(s.HistoryDir, s.Policy.DataDir)
}

// RecordPeers saves the peer URLs of the other members that this host's list lacks.
func RecordPeers(s settings.Settings, members []joiner.Member) error {
	var urls []string
	for _, m := range members {
		urls = append(urls, m.PeerURLs...)
	}
	known := slices.Concat(s.Sources.Listed, s.Policy.PeerURLs)
	urls = slices.DeleteFunc(urls, func(url string) bool { return slices.Contains(known, url) })
	slices.Sort(urls)
	return peersFile(s).Save(s.Sources.Listed, urls)
}

// lastPeers returns the recorded peer URLs if the host has no data, and no server in its list has answered.
func lastPeers(s settings.Settings, o joiner.Observation) []string {
	answered := len(o.Clusters) > 0 || len(o.Views) > 0
	if answered || o.Disk.MemberID != 0 || s.Policy.Restore != nil {
		return nil
	}
	return peersFile(s).Read(s.Sources.Listed)
}
