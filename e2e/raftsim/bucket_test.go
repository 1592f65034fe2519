package raftsim

import (
	"fmt"
	"testing"
	"time"
)

// launchInVain boots all initial members but one, and destroys them while they wait. With an odd seed, they have the
// names of their replacements.
func (h *history) launchInVain() {
	var doomed []string
	for _, replacement := range h.hostURLs[1:] {
		h.hosts++
		url := URL(h.hosts)
		if h.seed%2 == 1 {
			h.setTrouble(url, withName(h.nameOf(replacement)))
		}
		doomed = append(doomed, url)
		h.boot(url, "is new, and will be destroyed")
	}

	h.pause(3 * time.Second)
	for _, url := range doomed {
		if host := h.busy[url]; host != nil {
			host.cancel()
		}
	}
}

// The ways in which damageBucket leaves the marker.
const (
	markerKept = iota
	markerLost
	markerGarbled
	onlySnapshotsLeft
	markerFates
)

// damageBucket sets the token back to one of its versions, deletes it or garbles it, and may do the same to the marker. It
// returns how long the members take at least to notice. That is long if the bucket itself must prevent a second bootstrap.
func (h *history) damageBucket() time.Duration {
	r, b := h.c.registry, h.c.registry.bucket
	tokens := append([][]byte{b.versions[0], nil, []byte("garbage")}, b.versions[1:]...)
	marker := b.marker
	switch h.event.at % markerFates {
	case markerLost:
		marker = nil
	case markerGarbled:
		marker = []byte("garbage")
	case onlySnapshotsLeft:
		marker, b.hasSnapshots = nil, true
	}

	r.replaceObjects(tokens[h.event.at/markerFates%len(tokens)], marker)
	if marker == nil && !b.hasSnapshots {
		return 0
	}

	return 30 * time.Second
}

// TestBucketIsDamaged is like TestRollback, for each kind of damage to a bucket.
func TestBucketIsDamaged(t *testing.T) {
	for _, before := range []string{
		"group tls 20s",
		"group founded 0s:replace:0 40s:replace:0 40s:replace:0 40s",
		"group founded 5s:kill:0 0s:kill:1 5s",
		"group founded tls 5s:restore:0 90s",
	} {
		for damage := range 6 * markerFates {
			s := parsed(t, fmt.Sprintf("seed=%d size=3 brisk bucket %s:rollback:%d 0s:refresh:0 60s:reconnect:0", damage, before, damage))
			if h := play(t, s, nil, nil); len(h.violations()) > 0 {
				h.report(t)
			}
		}
	}
}

// TestFirstLaunchHeals expects a cluster although the hosts that registered first are destroyed.
func TestFirstLaunchHeals(t *testing.T) {
	for seed := range 8 {
		s := parsed(t, fmt.Sprintf("seed=%d size=%d group bucket relaunched", seed, 2+seed/2))
		if h := play(t, s, nil, nil); len(h.violations()) > 0 {
			h.report(t)
		}
	}
}
