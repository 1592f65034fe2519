package host

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/util/room"
	"github.com/sttts/elastic-etcd/joiner"
)

// shortage says where a new member with a log of this size would fill this host's disk, or returns "".
func (h *Host) shortage(o joiner.Observation, log int64) string {
	p := h.settings.Policy
	database := o.SizeToJoin()
	if database == 0 {
		database = datadir.DatabaseSize(p.DataDir)
	}
	return datadir.Shortage(p.DataDir, p.WALDir, room.OfNewMember(database, log), o.Disk.Running)
}

// logToJoin returns how much log the leader may send to a new member on this host. All members have about the same log,
// so that of this host's former member counts too, in case the other hosts have published nothing.
func (h *Host) logToJoin(ctx context.Context, o joiner.Observation) int64 {
	c, sendsLog := o.ClusterThatSendsItsLog()
	if !sendsLog {
		return 0
	}

	p := h.settings.Policy
	files := datadir.CountWALFiles(p.DataDir, p.WALDir)
	for _, m := range c.Members {
		files = max(files, h.cachedHostInfo(ctx, c.ID)[m.ID].WALFiles)
	}
	return int64(files) * room.WALFile
}

// shortageToJoin returns joiner.Disk.Short. A member that merely resumes or runs sends no request for it.
func (h *Host) shortageToJoin(ctx context.Context, o joiner.Observation) string {
	if keepsData := o.Disk.State == joiner.DiskData && o.IsMember() && !h.settings.Rejoins; keepsData {
		return h.shortage(o, 0)
	}
	return h.shortage(o, h.logToJoin(ctx, o))
}

// shortageToRepairSelf returns joiner.SelfRepairFacts.Short. Nobody watches such a repair, and nobody deletes its archive,
// so the new member must have room for a log as long as that of the old one.
func (h *Host) shortageToRepairSelf(ctx context.Context, o joiner.Observation) string {
	p := h.settings.Policy
	return h.shortage(o, max(h.logToJoin(ctx, o), int64(datadir.CountWALFiles(p.DataDir, p.WALDir))*room.WALFile))
}
