package raftsim

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// hostEvents apply to a listed host, whether or not it has a server. They do nothing once the hosts have no list.
var hostEvents = []string{
	"off", "on", "reset", "isolate", "abort", "reimage", "blank", "freshstart",
	"image", "old", "old-unformed", "old-record",
}

// useList gives all hosts the same list, and lets them bootstrap from it.
func (h *history) useList() {
	c := h.c
	c.list = &hostList{size: h.size, dns: h.dns}
	c.Go(h.restartUnformed)
	if h.redeployed {
		h.deployEarlier()
	}

	if h.mislisted {
		h.mislist()
	}
	if h.unlisted {
		h.addHost()
	}

	c.Go(func() {
		h.waitUntil(time.Hour, func() bool { return c.leader() != nil })
		c.list.hadLeader = true
		if h.unchanged { // the operator corrects the settings only if the list is out of date
			h.waitUntil(time.Hour, func() bool { return h.faultsEnded && h.isListOutdated() })
		}
		c.list = nil
	})
}

// isListOutdated reports whether the list may keep a host from joining: there are other hosts by now, or the cluster
// was restored with one member, and no secret shows that it is theirs.
func (h *history) isListOutdated() bool {
	isRestored := slices.ContainsFunc(h.c.servers, func(s *server) bool { return s.disk.restore != nil })
	return h.hosts > h.script.size || (isRestored && !h.tls)
}

// hasStaticList reports whether the hosts still have a list from which they can bootstrap.
func (h *history) hasStaticList() bool { return h.c.list != nil }

// isBootstrapping reports whether the hosts have a list, and their cluster has not had a leader yet.
func (h *history) isBootstrapping() bool { return h.hasStaticList() && !h.c.list.hadLeader }

// mislist gives the last initial member a list with one more host, and corrects that after a while.
func (h *history) mislist() {
	list := h.c.list
	list.mislisted = URL(h.size)
	h.c.Go(func() {
		h.pause(deadAfter)
		list.mislisted = ""
	})
}

const (
	maintainInterval = 5 * time.Second
	startTimeout     = 90 * time.Second // TimeoutStartSec=, shortened like deadAfter
)

// restartUnformed restarts each etcd that has never had a leader, if maintain finds its bootstrap abandoned, or if
// systemd's timeout for its start has expired. A history has only one of the two, so that each must suffice.
func (h *history) restartUnformed() {
	for h.pause(maintainInterval); h.ctx.Err() == nil && h.hasStaticList(); h.pause(maintainInterval) {
		for _, s := range slices.Clone(h.c.servers) {
			if !s.isRunning() || s.hasLed() {
				continue
			}

			node, isDue := s.node, h.c.now.Sub(s.startedAt) > startTimeout
			if h.unmaintained {
				isDue = isDue && h.c.sometimes() // real hosts do not restart at the same instant forever
			} else {
				isDue = h.host(s.url).findsBootstrapAbandoned()
			}
			if isDue && s.node == node {
				h.stopEtcd(s.url)
				h.boot(s.url, "restarts its etcd, which has had no leader")
			}
		}
	}
}

// listedHost returns the peer URL of the host that the current event selects.
func (h *history) listedHost() string { return URL(h.event.at%h.script.size + 1) }

// powerOffHost ends all processes of a host. One that is switched off at the beginning is late.
func (h *history) powerOffHost(url string) {
	if host := h.busy[url]; host != nil {
		host.cancel()
	}
	h.stopEtcd(url)
	h.c.proofPortAt(url).offer = nil
}

func (h *history) switchOn(*server) {
	if s := h.c.serverAt(h.listedHost()); s == nil || !s.isRunning() {
		h.boot(h.listedHost(), "boots")
	}
}

// reset ends all processes of a host, and boots it at once.
func (h *history) reset(s *server) {
	h.powerOffHost(h.listedHost())
	h.switchOn(s)
}

// reimage reinstalls a host.
func (h *history) reimage(*server) {
	h.destroyDisks(h.listedHost())
	h.boot(h.listedHost(), "comes back without data")
}

// blank replaces only the data directory of a host, so it keeps the files that show its past.
func (h *history) blank(*server) {
	url := h.listedHost()
	files := *h.c.filesAt(url)
	h.destroyDisks(url)
	*h.c.filesAt(url) = files
	h.boot(url, "comes back with an empty data directory")
}

// destroyDisks switches a host off, and destroys its disks regardless of the quorum.
func (h *history) destroyDisks(url string) {
	s := h.c.serverAt(url)
	isChanging := len(h.c.changers) > 0 && s != nil && !s.isOld // then the disks do not show which quorum counts
	if isChanging && !h.mayLose() {
		h.mayBeLost = true
	}

	h.c.hasDestroyedDisks = true
	h.powerOffHost(url)
	h.c.loseDisk(url)
}

// startAfresh moves the data of all hosts away, and runs repair --fresh-start on each.
func (h *history) startAfresh(*server) {
	urls := h.c.list.urls()
	for _, url := range urls {
		h.powerOffHost(url)
		h.c.dropServer(url)
		h.c.records[url] = &joiner.BootstrapRecord{FreshStart: true}
	}

	h.mayBeLost, h.c.hasDestroyedDisks = false, true
	h.c.beginCluster(0)
	for _, url := range urls {
		h.boot(url, "has the permit of a fresh start")
	}
}

// helpIfNeeded follows the faults of a history that has destroyed disks regardless of the quorum. If the hosts rightly
// wait for an operator, it lets them run for a while, in which they must not bootstrap, and then starts afresh.
func (h *history) helpIfNeeded() {
	h.awaitsOperator = h.c.reasonToAwaitOperator()
	if h.mayBeLost {
		h.awaitsOperator = "a disk was lost during a change of the members"
	}
	if h.awaitsOperator == "" {
		return
	}

	h.logf("the hosts may wait for an operator: %s", h.awaitsOperator)
	for _, url := range h.c.list.urls() {
		if s := h.c.serverAt(url); s == nil || !s.isRunning() {
			h.boot(url, "boots")
		}
	}
	h.pause(3 * deadAfter)
	if h.hasStaticList() {
		h.startAfresh(nil)
	}
}

// reinstall stops s. All other hosts lose their disks, and boot with the list from which they have bootstrapped.
func (h *history) reinstall(s *server) {
	h.mayBeLost = true
	for _, other := range slices.Clone(h.c.servers) {
		h.stopEtcd(other.url)
		if other != s {
			h.c.loseDisk(other.url)
			h.boot(other.url, "comes back without data")
		}
	}
}

// reinstallAndRestore is like reinstall, but s restores a snapshot while the others wait.
func (h *history) reinstallAndRestore(s *server) {
	h.reinstall(s)
	h.pause(time.Second)
	if h.host(s.url).restores(s) {
		h.acceptLostWrites(h.c.serverAt(s.url))
		h.mayBeLost = false
	}
}
