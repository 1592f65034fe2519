package host

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/joiner"
)

// AddElectionTimeouts fills in the election timeouts of the members of c, which affect the choice of the next leader. It
// reads them only once. They are not signed, but can only change which healthy voter is chosen.
func (h *Host) AddElectionTimeouts(ctx context.Context, c joiner.Cluster) {
	hasChoice := c.API == "v3" && len(c.Members) > 2
	if hasChoice && h.hostInfo == nil {
		ctx, cancel := context.WithTimeout(ctx, optionalKeyTimeout)
		defer cancel()
		if h.hostInfo, _ = hostinfo.ReadAll(ctx, h.Store(c.ID)); h.hostInfo == nil {
			h.hostInfo = map[joiner.ID]hostinfo.Info{} // do not delay every observation
		}
	}
	for i, m := range c.Members {
		c.Members[i].Details.ElectionTimeout = joiner.Duration(h.hostInfo[m.ID].ElectionTimeout())
	}
}

// addTimeoutsIfLeader adds the election timeouts if a decision may transfer the leadership away from this host.
func (h *Host) addTimeoutsIfLeader(ctx context.Context, o joiner.Observation) {
	for _, c := range o.Clusters {
		leads := o.Disk.Running && c.Leader == o.Disk.MemberID
		if h.deciding && leads {
			h.AddElectionTimeouts(ctx, c)
		}
	}
}
