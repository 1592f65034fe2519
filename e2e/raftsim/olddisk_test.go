package raftsim

import (
	"math"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// diskImage is a copy of all disks of a host.
type diskImage struct {
	record *joiner.BootstrapRecord
	files  hostFiles
	data   *server // nil if its etcd had no data
}

// imageStage is how far a host has come in its deployment.
type imageStage struct {
	record             *joiner.BootstrapRecord
	files              hostFiles
	term               uint64
	hasData, isStarted bool
}

// oldDisks are the images of an earlier deployment from the same list.
type oldDisks struct {
	images   map[string][]diskImage // by peer URL, one for each stage, oldest first
	stages   map[string]imageStage  // by peer URL, that of the last image
	isTaking bool                   // the earlier deployment is running
	inUse    []string               // the peer URLs of the hosts that have booted from an image
	hasData  bool                   // one of those images has etcd data
}

// deployEarlier bootstraps a cluster, and takes an image of each host whenever it has reached another stage. The last
// images have a higher term than a new cluster. Then it reinstalls all hosts.
func (h *history) deployEarlier() {
	c := h.c
	h.old = oldDisks{images: map[string][]diskImage{}, stages: map[string]imageStage{}, isTaking: true}
	for _, url := range c.list.urls() {
		h.boot(url, "is new")
	}
	if !h.waitUntil(5*time.Minute, func() bool { h.takeImages(); return h.isFullyHealthy() }) {
		c.violation("the earlier deployment did not bootstrap: %s", h.state())
	}

	for i := range 4 {
		if len(c.servers) > 1 {
			_ = h.host(URL(1)).moveLeader(c.servers[i%2].id) // a failure only leaves the term lower
			h.pause(3 * tick)
		}
	}
	h.takeImages()

	h.logf("all hosts are reinstalled")
	for _, url := range c.list.urls() {
		h.powerOffHost(url)
		c.loseDisk(url)
	}
	h.waitUntil(time.Minute, func() bool { return len(h.busy) == 0 })

	c.oldCluster, c.list.hadLeader, h.old.isTaking = c.cluster, false, false
	c.beginCluster(0)
	clear(c.bootstrapped)
}

func (h *history) takeImages() {
	for _, url := range h.c.list.urls() {
		s := h.c.serverAt(url)
		stage := imageStage{record: h.c.records[url], files: *h.c.filesAt(url), hasData: s != nil}
		if s != nil {
			stage.term, _ = s.disk.lastEntry()
			stage.isStarted = slices.ContainsFunc(s.memberList(), joiner.Member.Started)
		}
		if stage == h.old.stages[url] {
			continue
		}

		h.old.stages[url] = stage
		image := diskImage{record: stage.record, files: stage.files}
		if s != nil {
			image.data = s.stoppedCopy()
		}
		h.old.images[url] = append(h.old.images[url], image)
	}
}

// stoppedCopy returns a server of an earlier deployment that has a copy of this server's disk.
func (s *server) stoppedCopy() *server {
	d := newDisk()
	d.conf, d.applied, d.keys = s.disk.conf, s.disk.applied, s.disk.keys.clone()
	d.members, d.memberList = s.disk.members.Clone(), s.disk.memberList

	first, err := s.disk.FirstIndex()
	must(err)
	if first > 1 {
		must(d.ApplySnapshot(s.currentSnapshot()))
		first = s.disk.applied + 1
	}
	if _, last := s.disk.lastEntry(); last >= first {
		entries, err := s.disk.Entries(first, last+1, math.MaxUint64)
		must(err)
		must(d.Append(entries))
	}
	state, _, err := s.disk.InitialState()
	must(err)
	must(d.SetHardState(state))

	copied := &server{c: s.c, cluster: s.cluster, id: s.id, name: s.name, url: s.url, disk: d, isOld: true}
	copied.load()
	return copied
}

// bootImage boots a host from the image that choose selects. It does nothing if a quorum of the hosts would then have
// booted from images, and one of those has etcd data. That would be the earlier cluster, which rightly continues.
func (h *history) bootImage(choose func([]diskImage) diskImage) {
	url := h.listedHost()
	if !h.redeployed {
		return
	}

	image := choose(h.old.images[url])
	inUse := slices.Compact(slices.Sorted(slices.Values(append(slices.Clone(h.old.inUse), url))))
	hasData := h.old.hasData || image.data != nil
	if hasData && len(inUse) >= quorum(h.script.size) {
		return
	}
	h.old.inUse, h.old.hasData = inUse, hasData

	h.destroyDisks(url)
	h.c.records[url], *h.c.filesAt(url) = image.record, image.files
	if image.data != nil {
		h.c.servers = append(h.c.servers, image.data.stoppedCopy())
	}
	h.boot(url, "boots from an old disk")
}

// bootAnyImage selects the image by the part of the event's number that does not select the host.
func (h *history) bootAnyImage(*server) {
	h.bootImage(func(all []diskImage) diskImage { return all[h.event.at/h.script.size%len(all)] })
}

// bootLastImage selects the disk as the earlier deployment has left it.
func (h *history) bootLastImage(*server) {
	h.bootImage(func(all []diskImage) diskImage { return all[len(all)-1] })
}

// bootUnformedImage selects the first image with etcd data, which usually has not had a leader.
func (h *history) bootUnformedImage(*server) {
	h.bootImage(func(all []diskImage) diskImage { return all[firstWithData(all)] })
}

// bootRecordImage selects the last image without etcd data, whose record has the token of the earlier cluster.
func (h *history) bootRecordImage(*server) {
	h.bootImage(func(all []diskImage) diskImage { return all[firstWithData(all)-1] })
}

func firstWithData(all []diskImage) int {
	return slices.IndexFunc(all, func(i diskImage) bool { return i.data != nil })
}

// removeOldDisks reinstalls the hosts that have data of the earlier deployment, as the operator of a cluster does when
// they are refused. It waits for a leader, so that it does not help a bootstrap that is stuck.
func (h *history) removeOldDisks() {
	if h.c.oldCluster == 0 || h.c.leader() == nil {
		return
	}
	for _, s := range slices.Clone(h.c.servers) {
		if s.isOld {
			h.powerOffHost(s.url)
			h.c.loseDisk(s.url)
			h.boot(s.url, "is reinstalled by the operator")
		}
	}
}
