package raftsim

import (
	"github.com/sttts/elastic-etcd/joiner"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

// prepare is like grow, but an operator first adds the new host as a voter with "etcdctl member add". A cluster of one
// has no quorum until that host runs, so its operator does nothing else in the meantime.
func (h *history) prepare(*server) {
	if !h.mayGrow() || !h.isFullyHealthy() || h.allowedEvents != nil || !h.c.isSettled() || !h.allFound() {
		return
	}
	if h.size == 1 {
		h.allowedEvents = []string{"kill", "boot", "freeze", "thaw", "cut", "unlink", "hide", "reconnect", "crash", "lie", "drift"}
	}
	h.resize(h.size + 1)
	h.prepared = h.addHost()
	h.c.addByHand(h.prepared)
	h.runRequested(h.prepared, "was added by hand", (*host).boot)
}

func (c *Cluster) addByHand(url string) {
	change := addChange(membership.Member{ID: types.ID(c.nextID()), PeerURLs: []string{url}}, false)
	change.ID, c.addedByHand = c.newProposal(nil), c.now
	leader := c.leader()
	_ = leader.node.ProposeConfChange(change) // if this fails, the host adds itself
	leader.work()
	c.deliver()
}

// startByHand starts the etcd of a second voter without elastic-etcd. The hint tells the operator to do that if the
// first voter has restarted.
func (h *history) startByHand(url string) {
	if host := h.busy[url]; host != nil {
		host.cancel()
	}
	h.run(url, "starts its etcd by hand", func(host *host) {
		config := joiner.EtcdConfig{InitialClusterState: joiner.StateExisting}
		for _, m := range h.c.newest().memberList() {
			config.InitialCluster = append(config.InitialCluster, joiner.Peer{URLs: m.PeerURLs})
		}
		host.startEtcd(&config)
	})
}
