package risk

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// standingNew reports a member whose settings permanently allow a bootstrap from its list of hosts, as
// --initial-cluster-state=new does. If that host loses its data, and no other host answers for a minute, it may
// bootstrap a second cluster.
func standingNew(f Facts) []Risk {
	isStanding := f.StandingNew || f.Outlook.StandingNew
	if !isStanding || f.Status.Data != joiner.OwnMember {
		return nil
	}

	urgency := Soon
	if len(f.Status.Cluster.Members) == 1 { // there is no other host from which it could diverge
		urgency = Advice
	}
	return []Risk{aboutMember(f.Status.Own(), StandingNew, urgency, "this host's "+settings.StandingNewText,
		advice.Of(settings.StandingNewRemedy).Capitalized(),
		advice.Of("To see where it is set, run: `elastic-etcd check-config`"))}
}

// unlistedMembers reports the members that --bootstrap-when-empty would overlook.
func unlistedMembers(f Facts) []Risk {
	if len(f.FixedList) == 0 {
		return nil
	}

	isListed := func(url string) bool { return slices.Contains(f.FixedList, url) }
	members := f.membersWhere(func(m joiner.Member) bool { return !slices.ContainsFunc(m.PeerURLs, isListed) })
	text := fmt.Sprintf("this host has --bootstrap-when-empty, but its list of hosts lacks %s: "+
		"if the listed hosts are reinstalled together, they bootstrap a second cluster", joinNames(members))

	hosts, whenEmpty := "ELASTIC_ETCD_HOSTS", "ELASTIC_ETCD_BOOTSTRAP_WHEN_EMPTY"
	if f.HasHook {
		hosts, whenEmpty = "the hook's --hosts", "--bootstrap-when-empty"
	}
	return aboutMembers(members, UnlistedMember, Soon, text,
		advice.Of("List all members in %s, on every host and in the file that provisions them. "+
			"If hosts move or the cluster grows, remove %s there, or use a discovery token", hosts, whenEmpty))
}
