package host

import (
	"context"
	"net/netip"
	"slices"

	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// originalSearch finds out whether the member of this host's data runs on another machine: see joiner.CopiedData. If
// so, this host is a clone, or has a copy of the data, and the other machine is the original.
type originalSearch struct {
	cancel context.CancelFunc
	at     chan string
}

// searchOriginal searches in the background, while the members are probed.
func searchOriginal(ctx context.Context, probes Probes, d joiner.Disk) originalSearch {
	ctx, cancel := context.WithCancel(ctx)
	search := originalSearch{cancel, make(chan string, 1)}
	go func() {
		defer close(search.at)
		isRemote := func(url string) bool { return onAnotherMachine(ctx, url) }
		if m, found := memberElsewhere(d, isRemote); found {
			search.at <- probes.Locate(ctx, d.ClusterID, m)
		}
	}()
	return search
}

// memberElsewhere returns the member of data that no etcd is using, with those of its addresses that belong to other
// machines. It finds none if this host holds a peer address of the member, and so is the original.
func memberElsewhere(d joiner.Disk, isRemote func(url string) bool) (m joiner.Member, found bool) {
	i := slices.IndexFunc(d.Members, func(m joiner.Member) bool { return m.ID == d.MemberID })
	if i < 0 || d.State != joiner.DiskData || d.Running {
		return m, false
	}

	m = d.Members[i]
	m.PeerURLs = filter.Drop(m.PeerURLs, joiner.Loopback) // every machine has those
	if held := filter.Drop(m.PeerURLs, isRemote); len(held) > 0 {
		return m, false
	}

	m.ClientURLs = filter.Keep(m.ClientURLs, isRemote)
	return m, len(m.PeerURLs)+len(m.ClientURLs) > 0
}

// addTo adds the result to an observation. It does not wait if the leader knows that the member is down, because a host
// behind NAT may never get an answer from its own address.
func (s originalSearch) addTo(o *joiner.Observation, p joiner.Policy) {
	defer s.cancel()

	status, _ := joiner.StatusOf(p, *o)
	leaderKnows := status.Data == joiner.OwnMember && status.Cluster.ProgressUnknown == ""
	if health := status.Own().Health; leaderKnows && !health.Following && health.Reached == "" {
		s.cancel()
	}

	o.Disk.OriginalAt = <-s.at
	o.Disk.MemberRemote = o.Disk.OriginalAt != ""
}

// hasStartedDuring reports whether this host's member has answered only because its etcd started during the probe. The
// whole observation is then outdated. The start may have changed the data, as it does in a recovery, and the probe did
// not send the password to that member.
func (sc *Scanner) hasStartedDuring(o joiner.Observation) bool {
	p := sc.settings.Policy
	seemsToRunElsewhere := o.Disk.MemberRemote || o.AnswersWithoutData(p) != "" || joiner.CopiedData(p, o) != nil
	if !seemsToRunElsewhere {
		return false
	}
	again, err := sc.host.ReadDisk()
	return err == nil && again.Running
}

// onAnotherMachine reports whether this machine has none of the addresses of a URL. It returns false if that is unknown.
func onAnotherMachine(ctx context.Context, rawURL string) bool {
	addrs := addressesOf(ctx, rawURL)
	machine, err := address.ThisMachine()
	isLocal := func(a netip.Addr) bool { return a.IsLoopback() || machine.Has(a) }
	return err == nil && len(addrs) > 0 && !slices.ContainsFunc(addrs, isLocal)
}
