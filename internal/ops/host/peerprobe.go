package host

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/clocks"
	"github.com/sttts/elastic-etcd/joiner"
)

// peerProbeInterval is how long the results of a peer-port probe are reused. A waiting host observes several times a
// second, and each probe costs the members a TLS handshake.
const peerProbeInterval = 10 * time.Second

// peerProbe holds the results of the last peer-port probe.
type peerProbe struct {
	at      time.Time
	members []joiner.Member
	answers []joiner.PeerAnswer
}

// probePeerPorts connects to the peer ports of the running members in the same way as this host's etcd would.
func (h *Host) probePeerPorts(ctx context.Context, o joiner.Observation) []joiner.PeerAnswer {
	members := o.Peers(h.Settings.Policy)
	if h.Settings.Dialer == nil || len(members) == 0 {
		return nil
	}
	last := h.peerProbe
	sameMembers := slices.EqualFunc(members, last.members, func(a, b joiner.Member) bool { return a.ID == b.ID && slices.Equal(a.PeerURLs, b.PeerURLs) })
	anyAnswered := slices.ContainsFunc(last.answers, func(a joiner.PeerAnswer) bool { return a.Error == "" })
	if !sameMembers || !anyAnswered || time.Since(last.at) > peerProbeInterval {
		began := time.Now()
		answers := h.API.Knock(ctx, h.Settings.Dialer.In(o.EtcdRelease), members)
		h.peerProbe = peerProbe{began, members, clocks.MarkRejections(ctx, h.Settings.Certs, answers)}
	}
	return h.peerProbe.answers
}

// CheckPeers returns the running members whose peer ports would not answer this host's etcd. The second result reports
// whether this host could join despite the members that reject it. CheckPeers returns no members if it finds no cluster
// with a quorum.
func (h *Host) CheckPeers(ctx context.Context) (failed []joiner.PeerAnswer, tolerated bool) {
	o, err := h.Observe(ctx)
	if err != nil {
		return nil, true
	}
	if o.Preflight.Peers == nil {
		o.Preflight.Peers = h.probePeerPorts(ctx, o)
	}
	failed = slices.DeleteFunc(slices.Clone(o.Preflight.Peers), func(a joiner.PeerAnswer) bool { return a.Error == "" })
	return failed, o.ToleratesRejections(h.Settings.Policy)
}

// issueCertificateToJoin makes sure that a host without data has a certificate that the members accept. It runs before
// the probe of their peer ports, which presents that certificate.
func (h *Host) issueCertificateToJoin(ctx context.Context, o joiner.Observation) {
	mayJoin := h.decidesStart && o.Disk.State == joiner.DiskFresh && len(o.Clusters) > 0
	if !mayJoin || h.Settings.Certs == nil || time.Since(h.secretChosenAt) < peerProbeInterval {
		return
	}
	h.secretChosenAt = time.Now()
	h.Secrets().Choose(ctx, func() joiner.Observation { return o })
	if renewed, err := h.Settings.Certs.Renew(time.Now()); err != nil {
		h.Reporter.Log.Warnf("sign this host's certificates: %v", err)
	} else if len(renewed) > 0 {
		h.peerProbe = peerProbe{}
	}
}
