package joiner

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// verdict is the conclusion about whether a member is alive or dead. See verdictOn.
type verdict int

const (
	undecided  verdict = iota // not yet observed for the whole of --dead-after
	alive                     // answers this host, or is caught up with the leader
	starting                  // unreachable, but another host is about to start it
	dead                      // unreachable and without progress for the whole of --dead-after
	unknowable                // unreachable, and the leader's progress is unknown
)

// verdictOn decides whether a member is alive or dead.
//
// This host's own probes can only prove that a member is alive: if they fail, this host may be the one that is
// partitioned. A member is therefore dead only if the leader's replication progress shows the same. The leader that
// a quorum names is alive, and a member with unclear evidence is never dead.
func verdictOn(p Policy, c Cluster, m Member) verdict {
	p.DeadAfter = p.deadAfterOf(m)
	h := m.Health.withRecord(p)
	isCaughtUp := c.ProgressUnknown == "" && h.Following
	tooEarlyToTell := h.Unreachable < p.DeadAfter && !m.neverStarts(p)
	switch {
	case h.Reached != "" || c.Leader == m.ID || isCaughtUp:
		return alive
	case c.isBeingStarted(m, p):
		return starting
	case h.mayHaveAnswered() || tooEarlyToTell:
		return undecided
	case c.ProgressUnknown != "":
		return unknowable
	case h.Stalled < p.DeadAfter:
		return undecided
	}

	return dead
}

// aliveOnlyAsLeader reports whether a member counts as alive only because other members name it as their leader. They
// keep doing so after the leader has died, until the election timeout.
func (c Cluster) aliveOnlyAsLeader(m Member) bool {
	noProgressSeen := c.ProgressUnknown != "" || !m.Health.Following
	return c.Leader == m.ID && m.Health.Reached == "" && noProgressSeen
}

// presumedAlive reports whether a member does not need to be watched.
func presumedAlive(v verdict) bool { return v == alive || v == starting }

func waitForEvidence(c Cluster, m Member) *Plan {
	return wait(NoEvidence,
		fmt.Sprintf("member %s does not answer this host, and only the leader knows whether it is dead: %s", describe(m), c.ProgressUnknown),
		leaderHint)
}

var (
	reachLeaderHint = advice.Of("reach /debug/vars on the leader's client URL (or pass the leader's --listen-client-http-urls in %s)", flagEndpoints)
	leaderHint      = advice.Of("check the network between this host and the leader: this host must %s", reachLeaderHint)
)

func describe(m Member) string {
	if m.Name == "" {
		return fmt.Sprintf("%s %q", m.ID, m.PeerURLs)
	}
	return fmt.Sprintf("%s (%q)", m.ID, m.Name)
}

// evidenceText returns the measurements behind a verdict.
func evidenceText(c Cluster, m Member) string {
	if c.ProgressUnknown != "" {
		return fmt.Sprintf("no answer to this host for %s, and the leader's log cannot be read: %s", m.Health.Unreachable.Round(), c.ProgressUnknown)
	}

	if m.Health.Unstarted > m.Health.Unreachable {
		return fmt.Sprintf("it has not started for %s", m.Health.Unstarted.Round())
	}

	if m.Health.Receiving {
		return fmt.Sprintf("no answer to this host for %s, and the leader is sending it a snapshot", m.Health.Unreachable.Round())
	}

	if m.Health.Recorded > m.Health.Stalled {
		return fmt.Sprintf("no answer to this host for %s, no progress in the leader's log for %s according to the cluster's down-since record (match %d)",
			m.Health.Unreachable.Round(), m.Health.Recorded.Round(), m.Health.Match)
	}

	return fmt.Sprintf("no answer to this host for %s, no progress in the leader's log for %s (match %d)",
		m.Health.Unreachable.Round(), m.Health.Stalled.Round(), m.Health.Match)
}

// untilVerdict returns the shortest time after which one of the watched members will count as dead if it stays
// unreachable. It returns zero if no member is being watched.
func (o Observation) untilVerdict(p Policy) Duration {
	var next Duration
	for _, c := range o.Clusters {
		for _, m := range c.Members {
			left := m.Health.untilDead(p)
			isSooner := next == 0 || left < next
			if verdictOn(p, c, m) == undecided && left > 0 && isSooner {
				next = left
			}
		}
	}
	return next
}

// A cloud gives the address of a terminated host to the next one, which may belong to another cluster or run no etcd
// at all. Such a server must not keep the former member alive. Health.Stranger is what this host has found at the
// address. It never makes a member dead by itself, because verdictOn still requires that the leader sees no progress.

// IsDisplaced reports whether an unrelated server has the member's address, and the leader has no sign of the member
// either.
func (h Health) IsDisplaced() bool { return h.Stranger != "" && !h.Following && !h.Receiving }

// mayHaveAnswered reports whether an answer that was not understood may have come from the member.
func (h Health) mayHaveAnswered() bool { return h.Unclear != "" && !h.IsDisplaced() }

// hasReusedAddressesOf reports whether the configured addresses lead to c only because its hosts have received
// addresses of members of another cluster, which still answers at more of the configured addresses than c does.
func (c Cluster) hasReusedAddressesOf(other Cluster) bool {
	reusing := filter.Keep(c.Members, func(m Member) bool { return overlap(m.PeerURLs, other.Reused) })
	return other.isCertain() && other.NamedAt > c.NamedAt && len(reusing) >= max(c.NamedAt, 1)
}

func (c Cluster) withReusedURLs(urls []string) []string {
	for _, m := range c.Members {
		if m.Health.IsDisplaced() && !overlap(m.PeerURLs, urls) {
			urls = slices.Concat(urls, m.PeerURLs)
		}
	}
	return urls
}
