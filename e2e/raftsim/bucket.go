package raftsim

import (
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/joiner"
)

// bucket holds the objects of a token that is kept in a bucket. It has a copy of the few lines of package tokenstore that
// connect the rules. A compare-and-swap is one step here, and a marker never ages.
type bucket struct {
	ref           buckettoken.Ref
	token, marker []byte
	versions      [][]byte // all versions of the token, oldest first
	hasSnapshots  bool
}

// newBucket returns a registry with an unused token in a bucket.
func newBucket(size int) *registry {
	r := &registry{size: size, bucket: &bucket{ref: buckettoken.Ref{URL: token, Size: size}}}
	unused := buckettoken.New()
	r.store(&unused)
	return r
}

func (b *bucket) state() buckettoken.State {
	s := buckettoken.State{Ref: b.ref, Token: b.ref.ParseToken(b.token), HasSnapshots: b.hasSnapshots}
	if b.marker != nil {
		s.Heartbeat = b.ref.ParseMarker(signingKeys, b.marker, 0)
	}
	return s
}

// store writes the result of a rule, unless it is nil.
func (r *registry) store(t *buckettoken.Token) {
	if t != nil {
		r.replaceObjects(t.Encode(), r.bucket.marker)
		r.bucket.versions = append(r.bucket.versions, r.bucket.token)
	}
}

// replaceObjects changes the bucket, and what hosts read from it.
func (r *registry) replaceObjects(token, marker []byte) {
	r.bucket.token = token
	r.bucket.marker = marker
	r.inBucket = r.bucket.state().Discovery()
	r.entries = r.inBucket.Entries
	r.writes++
}

// registerInBucket registers a member of the cluster origin or, if that is 0, an initial member.
func (r *registry) registerInBucket(e joiner.Entry, origin joiner.ID, overdue bool) error {
	b := r.bucket
	old := b.ref.ParseToken(b.token)
	if origin != 0 {
		r.store(b.ref.Append(old, origin, e))
		return nil
	}

	t, err := b.ref.Claim(old, e, overdue)
	hasNoTraceOfCluster := r.awaitsMaintain && b.marker == nil && !b.hasSnapshots
	if hasNoTraceOfCluster && t != nil && t.Complete { // the known limit: see wouldHitWindow
		return errDown
	}

	r.store(t)
	return err
}

// forgetInBucket deletes registrations.
func (r *registry) forgetInBucket(entries []joiner.Entry) {
	for _, e := range entries {
		r.store(r.bucket.ref.Forget(r.bucket.ref.ParseToken(r.bucket.token), e))
	}
}

// writeMarker writes the marker of a running member, and returns the origin. That is 0 if the token is of another cluster.
func (r *registry) writeMarker(m joiner.RunningMember) joiner.ID {
	marker, origin, _ := r.bucket.state().Beat(m, false)
	if marker != nil {
		r.replaceObjects(r.bucket.token, marker.Encode(signingKeys))
	}
	return origin
}

// writeHeartbeat writes the marker, and then repairs the token.
func (h *host) writeHeartbeat(o joiner.Observation) {
	r := h.c.registry
	m, runs := o.RunningMember()
	if r == nil || r.bucket == nil || r.down || !runs {
		return
	}
	origin := r.writeMarker(m)
	h.pause(time.Duration(h.c.random.IntN(200)) * time.Millisecond)
	if s := r.bucket.state(); origin != 0 && s.NeedsRepair(origin) {
		r.store(s.Append(s.Token, origin, m.Registrations...))
	}
}

// writeRegistration registers this host, according to what it has last read from the token.
func (h *host) writeRegistration(e joiner.Entry) error {
	r := h.c.registry
	if r.bucket == nil || r.down {
		return r.register(e)
	}
	if t := r.bucket.ref.ParseToken(r.bucket.token); t != nil && (h.roundSeen.IsZero() || t.Round != h.round) {
		h.round = t.Round
		h.roundSeen = h.c.now
	}
	return r.registerInBucket(e, h.discovery.Origin(), h.c.now.Sub(h.roundSeen) >= buckettoken.RoundTime)
}
