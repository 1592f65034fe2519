package simulator

import (
	"cmp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Newest is the index of the newest log entry in observations.
const Newest = 1000

// Observe returns what a host observes of the cluster, as etcdapi would. joiner.Believe decides which member list is
// trusted. If none is, the observation has the views of the members that answer.
func (c *Cluster) Observe(h *Host) joiner.Observation {
	if c.Liar != nil {
		return c.observeAll(h)
	}
	o := c.observation(h)
	if word := c.witnesses(h); word != nil {
		o.Clusters = []joiner.Cluster{c.observed(h, word)}
	}
	o.Views = c.views(h, o.Clusters)
	return o
}

// observation returns everything except the members.
func (c *Cluster) observation(h *Host) joiner.Observation {
	return joiner.Observation{
		Disk: c.disk(h), Discovery: h.Discovery, EtcdVersion: h.Version,
		Contacts: len(c.Members), Named: len(h.Named), Elapsed: joiner.Duration(h.Watched),
	}
}

func (c *Cluster) observed(h *Host, word joiner.Word) joiner.Cluster {
	seen := joiner.Cluster{
		ID: c.ID, Named: c.isNamed(h), NamedAt: c.countNamedAddresses(h), From: c.reporter(word).URL, API: c.api(), Version: c.Version.minor(), Word: word,
		Leader: c.Leader, Term: c.Term, ProgressUnknown: c.whyNoProgress(h), Intent: c.intent, PendingJoin: c.joinRecord, NoIntent: c.NoIntent,
	}
	seen.Members = c.observedMembers(h, seen.ProgressUnknown)
	return seen
}

func (c *Cluster) api() string {
	if c.Version.Major < 3 {
		return "v2"
	}
	return "v3"
}

// views returns the member lists of the members that answer, but are not witnesses of a trusted list.
func (c *Cluster) views(h *Host, believed []joiner.Cluster) (list []joiner.View) {
	for i := range c.Members {
		m := &c.Members[i]
		if !h.reaches(m) {
			continue
		}
		voterWithoutQuorum := !m.Learner && !c.answersWithQuorum(h, m)
		if len(believed) == 0 || voterWithoutQuorum {
			list = append(list, joiner.View{From: m.ClientURLs[0], ClusterID: c.ID, Named: c.isNamed(h), Members: c.observedMembers(h, "no quorum"), Claims: c.answersWithQuorum(h, m)})
		}
	}
	return list
}

// isNamed reports whether an address that the operator has configured leads to the cluster.
func (c *Cluster) isNamed(h *Host) bool {
	return h.areAllConfigured() || c.countNamedAddresses(h) > 0
}

// countNamedAddresses counts the configured addresses that lead to the cluster.
func (c *Cluster) countNamedAddresses(h *Host) (n int) {
	for _, u := range h.Named {
		for i := range c.Members {
			if m := &c.Members[i]; h.reaches(m) && m.ClientURLs[0] == u {
				n++
			}
		}
	}
	return n
}

func (c *Cluster) whyNoProgress(h *Host) string {
	if h.progressUnknown() == "" && !h.reaches(c.Member(c.Leader)) {
		return "the leader does not answer"
	}
	return h.progressUnknown()
}

// observedMembers lists the members by ID, as etcd 3 does.
func (c *Cluster) observedMembers(h *Host, noProof string) []joiner.Member {
	list := make([]joiner.Member, len(c.Members))
	for i := range c.Members {
		list[i] = c.observedMember(h, &c.Members[i])
		if noProof == "" {
			c.addProgress(&list[i].Health, h, &c.Members[i])
		}
	}
	return list
}

func (c *Cluster) observedMember(h *Host, m *Member) joiner.Member {
	seen := m.asListed()
	switch {
	case h.reaches(m):
		seen.Health.Reached, seen.Health.QuorumConfirmed = m.ClientURLs[0], c.servesLinearizableRead(m)
		seen.Version, seen.AddsWhileDown = c.Version.minor(), c.Version.addsWhileDown()
		seen.Details.Version = c.Version.String()
	default:
		seen.Health.Silent = c.unreachableFor(h, m)
		seen.Health.Refused = refuses(h, m)
	}
	return seen
}

// servesLinearizableRead reports whether the member answers a linearizable read. A learner does so only
// on its peer port.
func (c *Cluster) servesLinearizableRead(m *Member) bool {
	servesReads := !m.Learner || c.Version.atLeast(3, 5, 0)
	return m.State == Healthy && c.HasQuorum() && servesReads
}

// unreachableFor returns how long the member has not answered this host during its run.
func (c *Cluster) unreachableFor(h *Host, m *Member) joiner.Duration {
	if m.State == Healthy {
		return joiner.Duration(h.Watched) // only this host cannot reach it
	}
	return joiner.Duration(min(h.Watched, m.Since))
}

// refuses reports whether the host's connections to the member are refused, because its process is not running.
func refuses(h *Host, m *Member) bool {
	return m.isStopped() && !slices.Contains(h.Unreached, m.ID)
}

// addProgress adds the member's replication progress, as the leader reports it.
func (c *Cluster) addProgress(health *joiner.Health, h *Host, m *Member) {
	switch {
	case m.State == Healthy && m.Log == CaughtUp:
		health.Match, health.Following = Newest, true
	case m.State == Healthy: // its log is growing
		health.Match = matchOf(m.Log)
	default:
		health.Match = matchOf(m.Log)
		health.Stalled = joiner.Duration(min(h.Watched, m.Since, c.LeaderSince))
	}
}

// matchOf returns the log index of a member that is not caught up. A member that died recently has nearly all entries.
func matchOf(l Log) uint64 {
	switch l {
	case CaughtUp:
		return Newest - 10
	case Behind:
		return Newest / 2
	}
	return 0
}

// lockedFor reports whether the membership lock is held for this member. A member that never ran only counts as unreachable
// from the time that the lock is gone.
func (c *Cluster) lockedFor(m *Member) bool {
	return m.State == Unstarted && c.intent != nil && sameURLs(c.intent.PeerURLs, m.PeerURLs)
}

func (c *Cluster) age(m *Member, d time.Duration) {
	m.Since, m.Up = min(m.Since+d, Horizon), min(m.Up+d, HealthInterval)
	if c.lockedFor(m) {
		m.Since = 0
	}
}

// answersWithQuorum reports whether the member answers a host as a voter with a quorum.
func (c *Cluster) answersWithQuorum(h *Host, m *Member) bool {
	return m.votes() && h.reaches(m) && c.HasQuorum()
}

// witnesses returns the witnesses on whose answers a host trusts the member list, or nil if there are too few. Without a liar,
// joiner.Believe has the same result.
func (c *Cluster) witnesses(h *Host) joiner.Word {
	if !c.HasQuorum() {
		return nil
	}
	var word joiner.Word
	for i := range c.Members {
		if m := &c.Members[i]; m.votes() && h.reaches(m) {
			word = append(word, joiner.Witness{URL: m.ClientURLs[0], Member: m.ID, Named: h.isConfigured(m.ClientURLs[0])})
		}
	}
	if len(word) == 0 || len(word) < quorum(c.countPublished()) {
		return nil
	}
	slices.SortFunc(word, func(a, b joiner.Witness) int { return cmp.Compare(a.URL, b.URL) })
	return word
}

// countPublished counts the voters that are listed with their client URLs.
func (c *Cluster) countPublished() int {
	n := 0
	for i := range c.Members {
		if m := &c.Members[i]; m.Published && !m.Learner {
			n++
		}
	}
	return n
}

// reporter returns the witness to use for facts that one member reports for the whole
// cluster. It prefers the leader.
func (c *Cluster) reporter(word joiner.Word) joiner.Witness {
	i := slices.IndexFunc(word, func(w joiner.Witness) bool { return w.Member == c.Leader })
	return word[max(i, 0)]
}

// quorumMember returns the member to which a host sends a change. It prefers the leader, then another voter that answers
// with a quorum, and last the member to avoid.
func (c *Cluster) quorumMember(h *Host, avoid joiner.ID) *Member {
	if m := c.deprecatedTarget(h); m != nil {
		return m
	}
	if m := c.Member(c.Leader); m != nil && c.answersWithQuorum(h, m) && m.ID != avoid {
		return m
	}
	var fallback *Member
	for i := range c.Members {
		switch m := &c.Members[i]; {
		case !c.answersWithQuorum(h, m):
		case m.ID == avoid:
			fallback = m
		default:
			return m
		}
	}
	return fallback
}
