package host

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// knockEvery is how long the answers of the peer ports are used again. A host that waits observes
// several times a second, and each knock costs the members a handshake.
const knockEvery = 10 * time.Second

// knocks are the last answers of the peer ports.
type knocks struct {
	at      time.Time
	members []joiner.Member
	answers []joiner.PeerAnswer
}

// knockToJoin is knock for a host that may join. A host with data starts whatever the answers are.
func (h *Host) knockToJoin(ctx context.Context, o joiner.Observation) []joiner.PeerAnswer {
	if o.Disk.State == joiner.DiskData || o.Disk.Running {
		return nil
	}
	return h.knock(ctx, o)
}

// knock asks the peer ports of the running members as this host's etcd would.
func (h *Host) knock(ctx context.Context, o joiner.Observation) []joiner.PeerAnswer {
	members := o.Peers(h.Settings.Policy)
	if h.Settings.Dialer == nil || len(members) == 0 {
		return nil
	}
	last := h.knocked
	same := slices.EqualFunc(members, last.members, func(a, b joiner.Member) bool { return a.ID == b.ID && slices.Equal(a.PeerURLs, b.PeerURLs) })
	answered := slices.ContainsFunc(last.answers, func(a joiner.PeerAnswer) bool { return a.Error == "" })
	if !same || !answered || time.Since(last.at) > knockEvery {
		h.knocked = knocks{time.Now(), members, h.blameClocks(ctx, h.API.Knock(ctx, h.Settings.Dialer.In(o.EtcdRelease), members))}
	}
	return h.knocked.answers
}

// CheckPeers returns the members that run, but would not answer this host's etcd at their peer
// ports, and whether it could join despite those that reject it. It returns none if it finds no
// cluster with a quorum.
func (h *Host) CheckPeers(ctx context.Context) (failed []joiner.PeerAnswer, tolerated bool) {
	o, err := h.Observe(ctx)
	if err != nil {
		return nil, true
	}
	if o.Preflight.Peers == nil {
		o.Preflight.Peers = h.knock(ctx, o)
	}
	failed = slices.DeleteFunc(slices.Clone(o.Preflight.Peers), func(a joiner.PeerAnswer) bool { return a.Error == "" })
	return failed, o.ToleratesRejections(h.Settings.Policy)
}
