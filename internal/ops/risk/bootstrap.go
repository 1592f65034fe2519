package risk

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// unlistedMembers reports the members that a list which may bootstrap would overlook. The listed hosts cannot speak for
// them. Each of the two flags has its own code.
func unlistedMembers(f Facts) []Risk {
	list := f.FixedList
	if len(list.PeerURLs) == 0 {
		list = f.Outlook.FixedList
	}
	if len(list.PeerURLs) == 0 {
		return nil
	}

	code, flag, variable := StandingNew, "--new", "ELASTIC_ETCD_INITIAL_CLUSTER_STATE=new"
	if list.IsWhenEmptyFlag {
		code, flag, variable = UnlistedMember, "--bootstrap-when-empty", "ELASTIC_ETCD_BOOTSTRAP_WHEN_EMPTY"
	}

	hosts, setting := "ELASTIC_ETCD_HOSTS", variable
	if f.HasHook {
		hosts, setting = "the hook's --hosts", flag
	}

	isListed := func(url string) bool { return slices.Contains(list.PeerURLs, url) }
	members := f.membersWhere(func(m joiner.Member) bool { return !slices.ContainsFunc(m.PeerURLs, isListed) })
	text := fmt.Sprintf("this host has %s, but its list of hosts lacks %s: "+
		"if the listed hosts are reinstalled together, they bootstrap a second cluster", setting, joinNames(members))
	return aboutMembers(members, code, Soon, text,
		advice.Of("List all members in %s, on every host and in the file that provisions them. "+
			"If hosts move or the cluster grows, remove %s there, or use a discovery token", hosts, setting))
}

// FixedList is a list of hosts that may bootstrap a cluster for as long as the settings stay as they are.
type FixedList struct {
	PeerURLs        []string // empty if there is no such list
	IsWhenEmptyFlag bool     // see settings.Sources
}

// FixedListOf takes the peer URLs of SRV records from the observation.
func FixedListOf(s settings.Settings, o joiner.Observation) FixedList {
	if !s.Policy.WhenEmpty {
		return FixedList{}
	}

	list := FixedList{PeerURLs: s.Sources.Listed, IsWhenEmptyFlag: s.Sources.IsWhenEmptyFlag}
	if len(list.PeerURLs) == 0 {
		for _, hint := range o.Hints {
			list.PeerURLs = append(list.PeerURLs, hint.PeerURLs...)
		}
	}
	return list
}
