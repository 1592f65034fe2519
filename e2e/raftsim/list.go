package raftsim

import (
	"slices"
	"strconv"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// This file does what packages start, host and datadir do for a bootstrap from a list.

// hostList is the list of the hosts 1 to size, from which they may bootstrap a cluster.
type hostList struct {
	size      int
	dns       bool   // it is a DNS name, which gains an address as each host boots
	mislisted string // the peer URL of a host whose list has one more host, or ""
	hadLeader bool
}

// hostFiles is what a host keeps outside of its data directory, so it survives the loss of that directory.
type hostFiles struct {
	fallback *joiner.BootstrapRecord // the copy of the bootstrap record (datadir.MarkInitialMember)
	hasPeers bool                    // the record of its membership (statedir.Peers)
}

func (c *Cluster) filesAt(url string) *hostFiles { return &c.hostFiles[hostNumber(url)] }

const (
	listSource = "-initial-cluster"
	listToken  = "etcd-cluster" // the configured token, which is the same in each deployment
	// dnsLag is how long the first host finds only its own address in DNS.
	dnsLag = 10 * time.Second
)

func (l *hostList) urls() []string {
	urls := make([]string, l.size)
	for i := range urls {
		urls[i] = URL(i + 1)
	}
	return urls
}

// readList returns the list as this host finds it.
func (h *host) readList() joiner.Discovery {
	l, own := h.c.list, h.policy.PeerURLs[0]
	urls := l.urls()
	switch {
	case own == l.mislisted:
		urls = append(urls, URL(99))
	case l.dns && own == urls[0] && h.c.elapsed < dnsLag:
		urls = urls[:1]
	}

	d := joiner.Discovery{Kind: joiner.KindStatic, Source: listSource, Token: listToken, Size: len(urls), FromDNS: l.dns}
	for _, url := range urls {
		d.Entries = append(d.Entries, joiner.Registration("n"+strconv.Itoa(hostNumber(url)), []string{url}, listToken))
	}
	return d
}

// addList adds the list to an observation that has its disk: as a hint, and perhaps as the discovery source.
func (h *host) addList(o *joiner.Observation) {
	o.Hints = []joiner.Hint{{Source: listSource}}
	if h.c.list == nil {
		return
	}

	o.Hints[0].PeerURLs = h.c.list.urls()
	if h.policy.UsesInitialMembers(o.Disk) {
		o.Discovery = h.readList()
	}
}

// withPast completes the observation of a host with a list, once the servers have answered.
func (h *host) withPast(o joiner.Observation) joiner.Observation {
	o = o.WithOneList(h.policy)
	mayBootstrap := o.Discovery.Listed() && len(o.Clusters) == 0 && o.Disk.State == joiner.DiskFresh
	if mayBootstrap && !o.Disk.PermitsFreshStart() && h.c.filesAt(h.policy.PeerURLs[0]).hasPeers {
		o.Past.Record = "peers.json"
	}
	return o
}

// hasLed reports whether the log of the server has an entry of a leader.
func (s *server) hasLed() bool {
	term, _ := s.disk.lastEntry()
	return term > 1 || s.disk.restore != nil
}

// isUnformed is joiner.Disk.Unformed.
func (s *server) isUnformed() bool {
	_, last := s.disk.lastEntry()
	return last > 0 && !s.hasLed() && !slices.ContainsFunc(s.memberList(), joiner.Member.Started)
}

// recordMembership writes the record of this host's membership, if a quorum has confirmed that.
func (h *host) recordMembership(o joiner.Observation) {
	if h.hasList && h.ctx.Err() == nil && o.IsMember() && len(o.Disk.Members) > 0 {
		h.c.filesAt(h.policy.PeerURLs[0]).hasPeers = true
	}
}

// recordStart writes what follows the decision to start etcd (start.Start.Record). The host may fail before etcd runs.
func (h *host) recordStart() {
	if !h.hasList || h.ctx.Err() != nil {
		return
	}

	o, files := h.observed, h.c.filesAt(h.policy.PeerURLs[0])
	if r := o.Disk.Record; o.Discovery.Listed() && r != nil && !r.Spent && r.Token != "" {
		files.fallback = &joiner.BootstrapRecord{Token: r.Token, MemberID: r.MemberID, Spent: true, Mark: "founder.json"}
	}
	hasCluster := o.Disk.Restored || slices.ContainsFunc(o.Disk.Members, joiner.Member.Started)
	files.hasPeers = files.hasPeers || (h.policy.WhenEmpty && hasCluster)
	h.countStep()
}

// archiveUnformed moves the data of an abandoned bootstrap aside. As in package datadir, that takes several writes, and
// the host may fail between them.
func (h *host) archiveUnformed() error {
	url := h.policy.PeerURLs[0]
	s := h.c.serverAt(url)
	if s == nil || s.isRunning() || !s.isUnformed() {
		return errChanged
	}
	h.checkAbandoned(s)

	writes := []func(){
		func() { h.c.records[url], h.c.filesAt(url).fallback = nil, nil },
		func() { h.c.dropServer(url) },
	}
	if h.observed.Disk.PermitsFreshStart() {
		writes = append(writes, func() { h.c.records[url] = &joiner.BootstrapRecord{FreshStart: true} })
	}

	for _, write := range writes {
		if err := h.ctx.Err(); err != nil {
			return err
		}
		write()
		h.countStep()
	}
	return nil
}

// findsBootstrapAbandoned reports whether maintain would restart the etcd of this host.
func (h *host) findsBootstrapAbandoned() bool {
	h.beginRun()
	o, err := h.Observe(h.ctx)
	must(err)
	return o.IsBootstrapAbandoned()
}
