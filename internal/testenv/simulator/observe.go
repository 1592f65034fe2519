package simulator

import (
	"cmp"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Newest is the index of the newest log entry in observations.
const Newest = 1000

// Observe returns what a host observes of the cluster, as etcdapi would. joiner.AcceptLists decides which member list is
// trusted. If none is, the observation has the views of the members that answer.
func (c *Cluster) Observe(h *Host) joiner.Observation {
	if c.Liar != nil {
		return c.observeAll(h)
	}
	o := observer{c, h}
	seen := o.observation()
	if word := o.witnesses(); word != nil {
		seen.Clusters = []joiner.Cluster{o.observed(word)}
	}
	seen.Views = o.views(seen.Clusters)
	return seen
}

// observer computes what one host sees of the members. It ignores the liar, and changes nothing.
type observer struct {
	cluster *Cluster
	host    *Host
}

// observation returns everything except the members.
func (o observer) observation() joiner.Observation {
	return joiner.Observation{
		Disk:        o.cluster.disk(o.host),
		Discovery:   o.host.Discovery,
		EtcdVersion: o.host.Version,
		Contacts:    len(o.cluster.Members),
		Named:       len(o.host.Named),
		Elapsed:     joiner.Duration(o.host.Watched),
	}
}

func (o observer) observed(word joiner.Witnesses) joiner.Cluster {
	seen := joiner.Cluster{
		ID:              o.cluster.ID,
		Named:           o.isNamed(),
		NamedAt:         o.countNamedAddresses(),
		From:            o.cluster.reporter(word).URL,
		API:             o.cluster.api(),
		Version:         o.cluster.Version.minor(),
		Witnesses:       word,
		Leader:          o.cluster.Leader,
		Term:            o.cluster.Term,
		ProgressUnknown: o.whyNoProgress(),
		Lock:            o.cluster.intent,
		PendingJoin:     o.cluster.joinRecord,
		NoLock:          o.cluster.NoLock,
	}
	seen.Members = o.observedMembers(seen.ProgressUnknown)
	return seen
}

func (c *Cluster) api() string {
	if c.Version.Major < 3 {
		return "v2"
	}
	return "v3"
}

// views returns the member lists of the members that answer, but are not witnesses of a trusted list.
func (o observer) views(accepted []joiner.Cluster) (list []joiner.View) {
	for i := range o.cluster.Members {
		m := &o.cluster.Members[i]
		if !o.host.reaches(m) {
			continue
		}
		voterWithoutQuorum := !m.Learner && !o.answersWithQuorum(m)
		if len(accepted) == 0 || voterWithoutQuorum {
			list = append(list, joiner.View{
				From:      m.ClientURLs[0],
				ClusterID: o.cluster.ID,
				Named:     o.isNamed(),
				Members:   o.observedMembers("no quorum"),
				Claims:    o.answersWithQuorum(m),
			})
		}
	}

	return list
}

// isNamed reports whether an address that the operator has configured leads to the cluster.
func (o observer) isNamed() bool {
	return o.host.areAllConfigured() || o.countNamedAddresses() > 0
}

// countNamedAddresses counts the configured addresses that lead to the cluster.
func (o observer) countNamedAddresses() (n int) {
	for _, u := range o.host.Named {
		for i := range o.cluster.Members {
			if m := &o.cluster.Members[i]; o.host.reaches(m) && m.ClientURLs[0] == u {
				n++
			}
		}
	}
	return n
}

func (o observer) whyNoProgress() string {
	if o.host.ProgressUnknown == "" && !o.host.reaches(o.cluster.Member(o.cluster.Leader)) {
		return "the leader does not answer"
	}
	return o.host.ProgressUnknown
}

// observedMembers lists the members by ID, as etcd 3 does.
func (o observer) observedMembers(noProof string) []joiner.Member {
	list := make([]joiner.Member, len(o.cluster.Members))
	for i := range o.cluster.Members {
		list[i] = o.observedMember(&o.cluster.Members[i])
		if noProof == "" {
			o.addProgress(&list[i].Health, &o.cluster.Members[i])
		}
	}
	return list
}

func (o observer) observedMember(m *Member) joiner.Member {
	seen := m.asListed()
	switch {
	case o.host.reaches(m):
		seen.Health.Reached, seen.Health.QuorumConfirmed = m.ClientURLs[0], o.cluster.servesLinearizableRead(m)
		seen.Version, seen.AddsWhileDown = o.cluster.Version.minor(), o.cluster.Version.addsWhileDown()
		seen.Details.Version = o.cluster.Version.String()
	default:
		seen.Health.Unreachable = o.unreachableFor(m)
		seen.Health.Refused = refuses(o.host, m)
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
func (o observer) unreachableFor(m *Member) joiner.Duration {
	if m.State == Healthy {
		return joiner.Duration(o.host.Watched) // only this host cannot reach it
	}
	return joiner.Duration(min(o.host.Watched, m.Since))
}

// refuses reports whether the host's connections to the member are refused, because its process is not running.
func refuses(h *Host, m *Member) bool {
	return m.isStopped() && !slices.Contains(h.Unreached, m.ID)
}

// addProgress adds the member's replication progress, as the leader reports it.
func (o observer) addProgress(health *joiner.Health, m *Member) {
	switch {
	case m.State == Healthy && m.Log == CaughtUp:
		health.Match = Newest
		health.Following = true
	case m.State == Healthy: // its log is growing
		health.Match = matchOf(m.Log)
	default:
		health.Match = matchOf(m.Log)
		health.Stalled = joiner.Duration(min(o.host.Watched, m.Since, o.cluster.LeaderSince))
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

// lockedFor reports whether the member has never run, and its host holds the membership lock. Such a member counts
// as unreachable only from the time that the lock is gone.
func (c *Cluster) lockedFor(m *Member) bool {
	return m.State == Unstarted && c.intent != nil && sameURLs(c.intent.PeerURLs, m.PeerURLs)
}

func (c *Cluster) age(m *Member, d time.Duration) {
	m.Since = min(m.Since+d, Horizon)
	m.Up = min(m.Up+d, HealthInterval)
	if c.lockedFor(m) {
		m.Since = 0
	}
}

// answersWithQuorum reports whether the member answers a host as a voter with a quorum.
func (o observer) answersWithQuorum(m *Member) bool {
	return m.votes() && o.host.reaches(m) && o.cluster.HasQuorum()
}

// witnesses returns the witnesses on whose answers a host trusts the member list, or nil if there are too few. Without a liar,
// joiner.AcceptLists has the same result.
func (o observer) witnesses() joiner.Witnesses {
	if !o.cluster.HasQuorum() {
		return nil
	}

	var word joiner.Witnesses
	for i := range o.cluster.Members {
		if m := &o.cluster.Members[i]; m.votes() && o.host.reaches(m) {
			word = append(word, joiner.Witness{URL: m.ClientURLs[0], Member: m.ID, Named: o.host.isConfigured(m.ClientURLs[0])})
		}
	}

	if len(word) == 0 || len(word) < quorum(o.cluster.countPublished()) {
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
func (c *Cluster) reporter(word joiner.Witnesses) joiner.Witness {
	i := slices.IndexFunc(word, func(w joiner.Witness) bool { return w.Member == c.Leader })
	return word[max(i, 0)]
}

// quorumMember returns the member to which a host sends a change. It prefers the leader, then another voter that answers
// with a quorum, and last the member to avoid.
func (o observer) quorumMember(avoid joiner.ID) *Member {
	if m := o.cluster.Member(o.cluster.Leader); m != nil && o.answersWithQuorum(m) && m.ID != avoid {
		return m
	}

	var fallback *Member
	for i := range o.cluster.Members {
		switch m := &o.cluster.Members[i]; {
		case !o.answersWithQuorum(m):
		case m.ID == avoid:
			fallback = m
		default:
			return m
		}
	}

	return fallback
}
