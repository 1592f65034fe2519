package raftsim

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

// token is the discovery token of all hosts.
const token = "http://disco/0123456789abcdef0123456789abcdef"

// registry is the discovery source. Usually that is a discovery service, which keeps the registrations of the token
// in the order of their creation.
type registry struct {
	size      int
	entries   []joiner.Entry
	down      bool
	isStatic  bool // the source is not a service, but the static list in --initial-cluster
	hadLeader bool // the cluster of the static list has had a leader
	dns       bool // the static list is a DNS name, which gains an address as each host boots
	unsized   bool // the hosts boot without a size. A run that has begun does not see a size that is set later

	bucket   *bucket          // nil unless the token is in a bucket
	inBucket joiner.Discovery // what hosts read from it
	writes   int              // counts its changes

	rolledBack     bool // the service was restored from a backup after the bootstrap
	awaitsMaintain bool // no member has run maintain since then
}

// staticList returns the discovery source for an --initial-cluster with these peer URLs.
func staticList(urls []string) *registry {
	r := &registry{size: len(urls), isStatic: true}
	for _, url := range urls {
		r.entries = append(r.entries, joiner.Registration("n"+strconv.Itoa(hostNumber(url)), []string{url}, token))
	}
	return r
}

// registerAll gives the initial members the registrations, bootstrap records and IDs that a real bootstrap would have
// left. It returns the ID of their cluster.
func (c *Cluster) registerAll(founders []membership.Member) joiner.ID {
	ids := make([]joiner.ID, len(founders))
	for i, m := range founders {
		ids[i] = joiner.FounderID(m.PeerURLs, token)
		founders[i].ID = types.ID(ids[i])
		must(c.registry.register(joiner.Registration(m.Name, m.PeerURLs, token)))
		c.records[m.PeerURLs[0]] = &joiner.Record{Token: token, MemberID: ids[i], Registered: true, Spent: true}
	}

	cluster := joiner.FoundingID(ids)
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
	case r.isStatic:
		return joiner.Discovery{Kind: joiner.KindStatic, Source: "-initial-cluster", Token: token, Size: r.size, Entries: r.entries}
	case r.bucket != nil && r.down:
		return joiner.Discovery{Kind: joiner.KindBucket, Token: token, Error: errDown.Error()}
	case r.bucket != nil:
		return r.inBucket
	case r.down:
		return joiner.Discovery{Kind: joiner.KindV2, Token: token, Error: errDown.Error()}
	}

	return joiner.Discovery{Kind: joiner.KindV2, Token: token, Size: r.size, Entries: slices.Clone(r.entries)}
}

// discover returns the answer that this host gets from the discovery source. With DNS, the first host sees only its
// own address for a while. If it has no size, its only protection is that the answer must be stable, so in that case
// the wrong answer ends within --dead-after (docs/reference/discovery.md).
func (h *host) discover() joiner.Discovery {
	r := h.c.registry
	d := r.discovery()
	if d.Listed() && h.policy.PeerURLs[0] == h.c.mislisted {
		d.Entries = append(slices.Clip(d.Entries), joiner.Registration("n99", []string{URL(99)}, token))
		d.Size++
	}

	if r == nil || !r.dns {
		return h.withSuccessors(d)
	}

	d.Source = joiner.SourceHosts
	d.FromDNS = true
	lag := time.Duration(h.policy.DeadAfter) / 2
	if !r.unsized && h.policy.Size >= r.size {
		lag *= 5
	}

	if isFirst := joiner.Registration(h.policy.Name, h.policy.PeerURLs, token) == r.entries[0]; isFirst && h.c.elapsed < lag {
		d.Size = 1
		d.Entries = r.entries[:1]
	}

	return d
}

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
