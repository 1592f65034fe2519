package raftsim

import (
	"errors"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

// token is the discovery token of all hosts.
const token = "http://disco/0123456789abcdef0123456789abcdef"

// registry is the discovery service, which keeps the registrations of the token in the order of their creation.
type registry struct {
	size    int
	entries []joiner.Entry
	down    bool

	bucket   *bucket          // nil unless the token is in a bucket
	inBucket joiner.Discovery // what hosts read from it
	writes   int              // counts its changes

	rolledBack     bool // the service was restored from a backup after the bootstrap
	awaitsMaintain bool // no member has run maintain since then
}

// registerAll gives the initial members the registrations, bootstrap records and IDs that a real bootstrap would have
// left. It returns the ID of their cluster.
func (c *Cluster) registerAll(founders []membership.Member) joiner.ID {
	ids := make([]joiner.ID, len(founders))
	for i, m := range founders {
		ids[i] = joiner.InitialMemberID(m.PeerURLs, token)
		founders[i].ID = types.ID(ids[i])
		must(c.registry.register(joiner.Registration(m.Name, m.PeerURLs, token)))
		c.records[m.PeerURLs[0]] = &joiner.BootstrapRecord{Token: token, MemberID: ids[i], Registered: true, Spent: true}
	}

	cluster := joiner.InitialClusterID(ids)
	if c.registry.bucket != nil {
		for _, m := range founders { // they confirm
			must(c.registry.registerInBucket(joiner.Registration(m.Name, m.PeerURLs, token), 0, false))
		}
		c.registry.writeMarker(joiner.RunningMember{Cluster: cluster})
	}

	return cluster
}

var errDown = errors.New("the discovery service does not answer")

// discovery returns the answer of the discovery source, which is empty if r is nil.
func (r *registry) discovery() joiner.Discovery {
	switch {
	case r == nil:
		return joiner.Discovery{}
	case r.bucket != nil && r.down:
		return joiner.Discovery{Kind: joiner.KindBucket, Token: token, Error: errDown.Error()}
	case r.bucket != nil:
		return r.inBucket
	case r.down:
		return joiner.Discovery{Kind: joiner.KindV2, Token: token, Error: errDown.Error()}
	}

	return joiner.Discovery{Kind: joiner.KindV2, Token: token, Size: r.size, Entries: slices.Clone(r.entries)}
}

// discover returns the answer that this host gets from the discovery service.
func (h *host) discover() joiner.Discovery { return h.withSuccessors(h.c.registry.discovery()) }

// successionKeys are derived from the secret that all hosts share.
var successionKeys = joiner.SuccessionKeys(secret.Keys)

// withSuccessors adds which reachable clusters are successors of the token's cluster, that is, were restored from it.
// Only hosts of a group with TLS check that.
func (h *host) withSuccessors(d joiner.Discovery) joiner.Discovery {
	known := d.After(h.discovery)
	for _, s := range h.c.servers {
		answers := s.isRunning() && !s.frozen && h.reaches(s)
		if !h.policy.Group || !h.c.tls || !answers || !known.MayBeSuccessor(s.cluster) {
			continue
		}
		d.Checked = append(d.Checked, s.cluster)
		if successionKeys.Succeeds(known, s.cluster, s.disk.keys.restored) {
			d.Successors = append(d.Successors, s.cluster)
		}
	}
	return d
}

func (r *registry) register(e joiner.Entry) error {
	i := slices.IndexFunc(r.entries, func(o joiner.Entry) bool { return o.Key == e.Key })
	switch {
	case r.bucket != nil && !r.down:
		return r.registerInBucket(e, r.inBucket.Origin(), false)
	case r.down || r.wouldHitWindow(e):
		return errDown
	case i < 0:
		r.entries = append(r.entries, e)
	case r.entries[i] != e:
		return errors.New("it is registered already, with another value")
	}
	return nil
}

// wouldHitWindow reports whether an entry would take the last free slot after a restore of the service, before a member
// has run maintain. New hosts that see no sign of the cluster then bootstrap a second one. That is a known limit
// (docs/reference/discovery.md), so the simulated service fails just in time.
func (r *registry) wouldHitWindow(e joiner.Entry) bool {
	_, isPlaceholder := e.PlaceholderOf()
	return r.awaitsMaintain && len(r.entries) == r.size-1 && !isPlaceholder
}

// checkFreedSlot checks that a host which has seen a sign of the cluster takes no slot that a restore has freed.
func (h *host) checkFreedSlot() {
	sawSign := h.heardMember || (h.sawHangingPort && h.policy.Group)
	if h.c.registry.rolledBack && sawSign {
		h.c.violation("%s registers as an initial member, although it has seen a sign of the cluster", h.policy.Name)
	}
}

// forget deletes the registrations of a removed member, but never those of the initial members.
func (r *registry) forget(m joiner.Member) {
	if r == nil || r.down {
		return
	}
	r.delete(r.discovery().Gone(m))
}

func (r *registry) delete(gone []joiner.Entry) {
	if r.bucket != nil {
		r.forgetInBucket(gone)
		return
	}
	r.entries = slices.DeleteFunc(r.entries, func(e joiner.Entry) bool { return slices.Contains(gone, e) })
}

// update applies the changes that maintain makes to the token.
func (r *registry) update(u joiner.TokenUpdate) {
	if r == nil || r.down {
		return
	}

	if r.bucket != nil {
		u.Repair = nil // see writeHeartbeat
	}

	for _, e := range u.Repair {
		if r.register(e) != nil {
			break
		}
	}

	hasNoSlotToTake := r.bucket == nil || r.inBucket.Origin() != 0
	if u.Register != nil && hasNoSlotToTake {
		_ = r.register(*u.Register) // the next run tries again
	}

	r.delete(u.Delete)
}

// has reports whether a peer URL is registered.
func (r *registry) has(url string) bool {
	return slices.ContainsFunc(r.entries, func(e joiner.Entry) bool {
		p, err := e.Peer()
		return err == nil && slices.Contains(p.URLs, url)
	})
}
