package settings

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// WhenEmptyFlag is the name of the flag that has the effect of --new, and also has a variable.
const WhenEmptyFlag = "bootstrap-when-empty"

// BootstrapsFromList reports whether the listed hosts may bootstrap a cluster.
func (o Options) BootstrapsFromList() bool {
	return isNew(o.Sources) || o.Fleet.New || o.Fleet.BootstrapWhenEmpty
}

// CheckWhenEmpty returns an error if --bootstrap-when-empty cannot work with the other options, which have given s. Only
// a start checks that, because other commands may be pointed at a single member.
func (o Options) CheckWhenEmpty(s Settings) error {
	reject := func(problem string) error { return exit.Usagef("--%s %s", WhenEmptyFlag, problem).About(WhenEmptyFlag) }
	switch {
	case !o.Fleet.BootstrapWhenEmpty:
		return nil
	case s.Sources.HasToken:
		return reject("and a discovery token would both bootstrap a cluster: give only one of them")
	case o.Fleet.Group:
		return reject("needs fixed hosts, but those of --group come and go: use a discovery token instead")
	case o.InitialMembers() == "":
		return reject("needs the list of all hosts: give --hosts=ADDRESS,ADDRESS,ADDRESS")
	}
	return nil
}

// PeerPortURLs returns where this host answers in the place of its etcd, before that starts. Behind a proxy, the others'
// requests arrive at etcd's listen URLs, and the advertised port is the proxy's. If those are not known, it is etcd's.
func (s Settings) PeerPortURLs() []string {
	if urls := SplitList(s.Next.ListenPeerURLs()); len(urls) > 0 {
		return urls
	}
	return s.Policy.PeerURLs
}

// DNSNeedsSize is the message for a host on which LacksSizeForDNS keeps the list from bootstrapping.
const DNSNeedsSize = "a list from DNS bootstraps a cluster only with --cluster-size, " +
	"because nothing else shows that DNS lists all hosts: pass the number of initial members"

// LacksSizeForDNS reports whether DNS says who the listed hosts are, while no setting says how many there are.
func (s Settings) LacksSizeForDNS() bool {
	isSRV := func(h discovery.Hinter) bool {
		_, is := h.(*discovery.SRV)
		return is
	}
	isOnlySRV := len(s.Sources.Listed) == 0 && slices.ContainsFunc(s.Sources.Hints, isSRV)
	return (s.Sources.HostsMayGrow || isOnlySRV) && s.Policy.Size <= 0
}
