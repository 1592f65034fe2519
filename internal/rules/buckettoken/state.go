package buckettoken

import (
	"cmp"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// State is what a bucket holds of a token. The token must be read first. Members repair the marker first, so a reader that
// finds no marker after an unused token has not missed a repair.
type State struct {
	Ref
	Token     *Token // nil if it is missing or damaged
	Heartbeat Heartbeat
	// HasSnapshots reports that SnapshotsDir is not empty, and SnapshotOrigin is the origin that a manifest there names, or 0.
	// They are needed only if NeedsSnapshots.
	HasSnapshots   bool
	SnapshotOrigin joiner.ID
}

// NeedsSnapshots reports whether only the snapshots can show which cluster has used the token, if any.
func (s State) NeedsSnapshots() bool { return s.Origin() == 0 }

// Origin returns the cluster that the token leads to, or 0 if none is known.
func (s State) Origin() joiner.ID {
	return cmp.Or(s.certainOrigin(), s.Heartbeat.Origin, s.SnapshotOrigin)
}

// certainOrigin returns the origin according to the objects that the members of another cluster must not overwrite.
func (s State) certainOrigin() joiner.ID {
	if s.Heartbeat.Verified {
		return s.Heartbeat.Origin
	}
	return s.origin(s.Token)
}

// WasUsed reports whether there is any sign that a cluster has run with the token.
func (s State) WasUsed() bool {
	return s.Heartbeat.Exists || s.HasSnapshots || (s.Token != nil && s.Token.hasPlaceholder())
}

func (t Token) hasPlaceholder() bool {
	if len(t.Entries) == 0 {
		return false
	}
	_, is := t.Entries[0].PlaceholderOf()
	return is
}

// Discovery returns the token as package joiner sees it. It has free slots only if nothing shows that it was used.
func (s State) Discovery() joiner.Discovery {
	d := joiner.Discovery{Kind: joiner.KindBucket, Token: s.URL}
	switch origin := s.Origin(); {
	case origin != 0:
		t := s.usedBy(s.Token, origin)
		d.Size, d.Entries = s.Size, t.all()
	case s.Token == nil:
		d.Error = TokenObject + " is missing or damaged"
	case s.WasUsed():
		d.Error = fmt.Sprintf("%s has free slots, but %s or %s/ shows that a cluster has used it", TokenObject, MarkerObject, SnapshotsDir)
		d.Unconfirmed = s.Token.all()
	default:
		d.Size, d.Entries, d.Unconfirmed = s.Size, s.Token.registrations(true), s.Token.registrations(false)
	}

	return d
}

// Beat returns the marker that a running member writes, or nil if the marker is up to date, and the origin with which the
// member then repairs the token (see Ref.Append). The parameter stops reports that the member's host is powering off.
// It is an error if the token belongs to another cluster.
func (s State) Beat(m joiner.RunningMember, stops bool) (marker *Marker, origin joiner.ID, err error) {
	h := s.Heartbeat
	origin = s.Origin()
	isOurs := origin == m.Origin || origin == m.Cluster || (h.Verified && h.Cluster == m.Cluster)
	switch {
	case isOurs && origin != 0:
	case s.certainOrigin() != 0:
		return nil, 0, fmt.Errorf("the token belongs to cluster %s, and not to this cluster, %s", origin, m.Cluster)
	default:
		origin = cmp.Or(m.Origin, m.Cluster)
	}

	isCurrent := h.Verified && h.Cluster == m.Cluster && h.Stopped == stops && h.Age < HeartbeatInterval
	if isCurrent {
		return nil, origin, nil
	}

	return &Marker{Format: formatVersion, Counter: h.Counter, Token: s.URL, Origin: origin, Cluster: m.Cluster, Stopped: stops}, origin, nil
}

// NeedsRepair reports whether the stored token does not lead to origin.
func (s State) NeedsRepair(origin joiner.ID) bool { return s.origin(s.Token) != origin }

// Phase is what the bucket says about a cluster of which no member answers.
type Phase int

// The phases.
const (
	Unknown     Phase = iota // the token is missing or damaged, and nothing shows that it was used
	Registering              // the list of initial members is not complete
	Forming                  // it is complete, but no member has reported that the cluster runs
	Running                  // a member has a recent heartbeat
	Down                     // the cluster has run, but has no recent heartbeat
)

// Phase returns the phase of the token's cluster.
func (s State) Phase() Phase {
	switch {
	case s.Heartbeat.Alive():
		return Running
	case s.WasUsed():
		return Down
	case s.Token == nil:
		return Unknown
	case s.Token.Complete:
		return Forming
	}
	return Registering
}

// ExplainAbsence says why no member answers, and what to do. Both are empty if the bucket adds nothing.
func (s State) ExplainAbsence() (text string, hint advice.Advice) {
	age := s.Heartbeat.Age.Round(time.Second)
	switch s.Phase() {
	case Registering:
		return fmt.Sprintf("the cluster has not been bootstrapped: %d of %d initial members are registered", len(s.Token.registrations(true)), s.Size),
			advice.Of("launch %d hosts with this token; if they run already, read the log of etcd's unit there", s.Size)
	case Forming:
		return fmt.Sprintf("the initial members are chosen (%s), but none has reported that the cluster has formed", names(s.Token.all()[:s.Size])),
			advice.Of("wait a minute; if most of them were destroyed before the cluster formed, " +
				"replace all hosts with ones that have a new token: `elastic-etcd discovery new`")
	case Running:
		return fmt.Sprintf("the cluster was running %s ago, according to its heartbeat in the bucket, but is unreachable from here", age),
			advice.Of("check the network path and the firewall between this machine and the members; "+
				"if they have just stopped, the heartbeat expires within %s", HeartbeatTTL-age)
	case Down:
		text = "the cluster has run, but its members are down or cannot reach the bucket"
		if s.Heartbeat.Exists {
			text += fmt.Sprintf(": the last heartbeat was %s ago", age)
		}
		return text, advice.Of("boot the hosts that were the last members; if all of them are destroyed, " +
			"launch new hosts and restore a snapshot (docs/group.md)")
	}

	return "", nil
}
