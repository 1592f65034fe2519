package raftsim

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// These checks of a bootstrap from a list use what is on the disks, and not what a host has observed.

// tokenJudge is the part of judge that concerns generated tokens.
type tokenJudge struct {
	recordedBy   map[string][]string // by token, the peer URLs of the hosts that have ever recorded it
	bootstrapped map[joiner.ID]bool  // the initial members that have written their log
	oldCluster   joiner.ID           // the cluster of an earlier deployment from the same list, or 0
	oldEtcdRan   bool                // an etcd has started on one of its disks since
	forgetWrites func()              // tells the client that all copies of its writes are gone

	hasDestroyedDisks   bool // listed hosts have lost disks regardless of the quorum
	hasMixedDeployments bool // checkSameDeployment has reported that
}

// provedHost is a host that has really answered a request for its proof.
type provedHost struct {
	url  string
	list joiner.ID
}

// hasPast reports whether a host remembers a cluster, apart from its etcd data, and has no permit to forget it.
func (c *Cluster) hasPast(url string) bool {
	r, files, s := c.records[url], c.filesAt(url), c.serverAt(url)
	mayBeginAgain := s != nil && !s.hasLed()
	switch {
	case r != nil && r.FreshStart && (!r.Spent || mayBeginAgain):
		return false
	case files.hasPeers || mayBeginAgain:
		return files.hasPeers
	case r != nil:
		return r.Spent
	}
	return files.fallback != nil
}

// checkNewToken checks a token that this host is about to record for the first time: each listed host must have proved
// in the last observation that it is empty.
func (h *host) checkNewToken(token string) {
	own := h.policy.PeerURLs[0]
	if h.c.list == nil || slices.Contains(h.c.recordedBy[token], own) {
		return
	}
	h.c.recordedBy[token] = append(h.c.recordedBy[token], own)
	if r := h.c.records[own]; r != nil && slices.Contains(r.Tokens(), token) { // it is from an old disk
		return
	}

	if h.c.hasPast(own) {
		h.c.violation("%s records a new token, although it has a past", h.policy.Name)
	}
	for _, url := range h.c.list.urls() {
		i := slices.IndexFunc(h.provedBy, func(p provedHost) bool { return p.url == url })
		switch {
		case url == own:
		case i < 0:
			h.c.violation("%s records a new token, although %s has not proved that it is empty", h.policy.Name, url)
		case h.provedBy[i].list != listID(h.observed.Discovery):
			h.c.violation("%s records a new token, although %s has another list", h.policy.Name, url)
		}
	}
}

func listID(d joiner.Discovery) joiner.ID {
	var ids []joiner.ID
	for _, e := range d.Entries {
		id, err := joiner.ParseID(e.Key)
		must(err)
		ids = append(ids, id)
	}
	return joiner.InitialClusterID(ids)
}

// continuesOldCluster reports whether an initial member with this cluster ID continues the earlier deployment. That is
// right only beside an etcd of that deployment, which no host can tell from one of its own bootstrap.
func (c *Cluster) continuesOldCluster(cluster joiner.ID) bool {
	return cluster == c.oldCluster && c.oldEtcdRan
}

// checkOneToken checks the start of an initial member with a generated token. A new token is allowed only once no disk
// has data of the previous one.
func (c *Cluster) checkOneToken(cluster, member joiner.ID) {
	if cluster == c.oldCluster {
		c.violation("a new cluster has the ID of an earlier deployment, %s", cluster)
	}
	if c.bootstrapped[member] {
		c.violation("member %s bootstraps for the second time, and forgets its votes", member)
	}

	for _, s := range c.currentServers() {
		if s.cluster != cluster {
			c.violation("two tokens are in use: cluster %s starts, and %s has data of cluster %s",
				cluster, s.name, s.cluster)
		}
	}

	if c.cluster != cluster {
		c.beginCluster(cluster)
	}
}

// beginCluster makes the checks forget the previous cluster.
func (c *Cluster) beginCluster(cluster joiner.ID) {
	c.cluster = cluster
	clear(c.applied)
	clear(c.changers)
	c.forgetWrites()
}

// currentServers returns the servers that are not of an earlier deployment.
func (c *Cluster) currentServers() []*server {
	if c.oldCluster == 0 {
		return c.servers
	}
	return filter.Drop(c.servers, func(s *server) bool { return s.isOld })
}

// checkSameDeployment checks a raft message that its recipient accepts.
func (c *Cluster) checkSameDeployment(from, to *server) {
	if from.isOld != to.isOld && !c.hasMixedDeployments {
		c.hasMixedDeployments = true
		c.violation("an old disk is in a new cluster: %s accepts a message from %s", to.name, from.name)
	}
}

// checkAbandoned checks that a host gives up no bootstrap that can still get a quorum, and that crashes alone never
// make it necessary to begin again.
func (h *host) checkAbandoned(s *server) {
	if !h.c.hasDestroyedDisks {
		h.c.violation("%s abandons cluster %s, although no disk was lost", h.policy.Name, s.cluster)
	}

	isUndisturbed := h.observeStart.After(h.c.lastEvent)
	if isUndisturbed && s.mayGetQuorum() {
		h.c.violation("%s abandons cluster %s, which can still get a quorum", h.policy.Name, s.cluster)
	}
}

// mayGetQuorum reports whether a quorum of the voters in this server's log have their data, or may still start as
// initial members.
func (s *server) mayGetQuorum() bool {
	now, next := s.disk.memberLists()
	for _, list := range [][]recovery.Member{now, next} {
		list = slices.DeleteFunc(list, func(m recovery.Member) bool { return m.Learner })
		left := filter.Keep(list, func(m recovery.Member) bool {
			return s.c.byID(uint64(m.ID)) != nil || s.c.holdsToken(m.PeerURLs[0], m.ID)
		})
		if len(left) < quorum(len(list)) {
			return false
		}
	}
	return true
}

// holdsToken reports whether a host has an unspent record of the token that gives this member ID.
func (c *Cluster) holdsToken(url string, member joiner.ID) bool {
	r := c.records[url]
	givesID := func(token string) bool { return joiner.InitialMemberID([]string{url}, token) == member }
	return r != nil && !r.Spent && slices.ContainsFunc(r.Tokens(), givesID)
}

// reasonToAwaitOperator says why the listed hosts need not get a cluster by themselves, or returns "". They must if the
// current cluster can get a quorum. Otherwise they must bootstrap again, unless a host has something that a new cluster
// would hide: entries of a leader, or a past.
func (c *Cluster) reasonToAwaitOperator() string {
	if current := c.currentServers(); len(current) > 0 && c.newest().mayGetQuorum() {
		return ""
	}

	for _, url := range c.list.urls() {
		if s := c.serverAt(url); s != nil && s.hasLed() {
			return url + " has data of a cluster that has had a leader, and has lost its quorum"
		}
		if c.hasPast(url) {
			return url + " has a past"
		}
	}
	return ""
}
