package simulator

import (
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Newest is the index of the newest log entry in observations.
const Newest = 1000

// Observe returns what a host observes of the cluster, as etcdapi would. joiner.Believe
// decides which list is believed. If none is, the observation has the views of the
// members that answer.
func (c *Cluster) Observe(h *Host) joiner.Observation {
	if c.Liar != nil {
		return c.observeAll(h)
	}
	o := c.observation(h)
	if word := c.word(h); word != nil {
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
		ID: c.ID, Named: c.named(h), NamedAt: c.namedAt(h), From: c.reporter(word).URL, API: c.api(), Version: c.Version.minor(), Word: word,
		Leader: c.Leader, Term: c.Term, ProgressUnknown: c.noProof(h), Intent: c.intent, PendingJoin: c.begun, NoIntent: c.NoIntent,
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

// views returns the lists of members that answer but do not support a believed list.
func (c *Cluster) views(h *Host, believed []joiner.Cluster) (list []joiner.View) {
	for i := range c.Members {
		if m := &c.Members[i]; h.reaches(m) && (len(believed) == 0 || !m.Learner && !c.speaks(h, m)) {
			list = append(list, joiner.View{From: m.ClientURLs[0], ClusterID: c.ID, Named: c.named(h), Members: c.observedMembers(h, "no quorum"), Claims: c.speaks(h, m)})
		}
	}
	return list
}

// named reports whether an address that the operator gave leads to the cluster.
func (c *Cluster) named(h *Host) bool {
	return h.Named == nil && h.Discovery.Kind == "" || c.namedAt(h) > 0
}

// namedAt counts the addresses that the operator gave and that lead to the cluster.
func (c *Cluster) namedAt(h *Host) (n int) {
	for _, u := range h.Named {
		for i := range c.Members {
			if m := &c.Members[i]; h.reaches(m) && m.ClientURLs[0] == u {
				n++
			}
		}
	}
	return n
}

func (c *Cluster) noProof(h *Host) string {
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
	seen := m.listed()
	switch {
	case h.reaches(m):
		seen.Health.Reached, seen.Health.QuorumConfirmed = m.ClientURLs[0], c.proves(m)
		seen.Version, seen.AddsWhileDown = c.Version.minor(), c.Version.addsWhileDown()
		seen.Details.Version = c.Version.String()
	default:
		seen.Health.Silent = c.silent(h, m)
		seen.Health.Refused = refuses(h, m)
	}
	return seen
}

// proves reports whether the member answers a linearizable read. A learner does so only
// on its peer port.
func (c *Cluster) proves(m *Member) bool {
	return m.State == Healthy && c.HasQuorum() && (!m.Learner || c.Version.atLeast(3, 5, 0))
}

// silent returns how long the member has not answered this host during its run.
func (c *Cluster) silent(h *Host, m *Member) joiner.Duration {
	if m.State == Healthy {
		return joiner.Duration(h.Watched) // only this host cannot reach it
	}
	return joiner.Duration(min(h.Watched, m.Since))
}

// refuses reports whether the host sees that the process has ended.
func refuses(h *Host, m *Member) bool {
	if m.State != Dead && m.State != Unstarted {
		return false
	}
	for _, id := range h.Unreached {
		if id == m.ID {
			return false
		}
	}
	return true
}

// addProgress adds the leader's report on the member's log.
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

// matchOf returns the log index of a member that does not follow. A member that died
// recently has nearly all entries.
func matchOf(l Log) uint64 {
	switch l {
	case CaughtUp:
		return Newest - 10
	case Behind:
		return Newest / 2
	}
	return 0
}

// covered reports whether the intent is about this member. The silence of a member that
// never ran counts only from the end of the intent (joiner/ledger.go).
func (c *Cluster) covered(m *Member) bool {
	return m.State == Unstarted && c.intent != nil && sameURLs(c.intent.PeerURLs, m.PeerURLs)
}

func (c *Cluster) age(m *Member, d time.Duration) {
	m.Since, m.Up = min(m.Since+d, Horizon), min(m.Up+d, HealthInterval)
	if c.covered(m) {
		m.Since = 0
	}
}
