package raftsim

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/internal/testenv/simulator"
	"github.com/sttts/elastic-etcd/joiner"
)

// liar is a host that is not a member and gives forged answers. It listens at the address of a member that is down,
// or at an address that it has registered. Package simulator defines its lies.
type liar struct {
	simulator.Liar
	url string // its peer URL
}

// liarAnswers returns the answers that this host gets from the liar, if it asks at the liar's address.
func (h *host) liarAnswers(real []answer, o joiner.Observation) (all []answer) {
	l := h.c.liar
	if l == nil || h.c.tls || !h.c.liesAt(l.url) || !h.asksLiar(real, o) {
		return nil
	}
	asks := &simulator.Host{Policy: h.policy, Disk: o.Disk, Discovery: o.Discovery}
	for _, t := range l.MemberLists(h.c.realCluster(), asks) {
		t.Named = h.isConfigured(l.url)
		t.For = []string{l.url}
		all = append(all, answer{MemberList: t})
	}
	return all
}

// liesAt reports whether the liar answers at a peer URL.
func (c *Cluster) liesAt(url string) bool {
	s := c.serverAt(url)
	addressIsFree := s == nil || !s.isRunning()
	return c.liar != nil && c.liar.url == url && addressIsFree
}

// asksLiar reports whether this host knows the address of the liar, and so asks there.
func (h *host) asksLiar(real []answer, o joiner.Observation) bool {
	at := func(m joiner.Member) bool { return slices.Contains(m.PeerURLs, h.c.liar.url) }
	registered := slices.ContainsFunc(o.Discovery.Entries, func(e joiner.Entry) bool {
		p, err := e.Peer()
		return err == nil && slices.Contains(p.URLs, h.c.liar.url)
	})
	return registered || h.isConfigured(h.c.liar.url) || slices.ContainsFunc(o.Disk.Members, at) ||
		slices.ContainsFunc(real, func(a answer) bool { return slices.ContainsFunc(a.Members, at) })
}

// realCluster returns the real state of the cluster, on which the liar bases its lies.
func (c *Cluster) realCluster() *simulator.Cluster {
	real := &simulator.Cluster{ID: c.cluster, Version: simulator.Version{Major: int(etcd.Release.Major), Minor: int(etcd.Release.Minor), Patch: int(etcd.Release.Patch)}}
	s := c.leader()
	if s == nil {
		return real
	}

	real.Leader, real.Term = joiner.ID(s.id), s.term()
	for _, m := range s.memberList() {
		real.Members = append(real.Members, simulator.Member{
			ID:         m.ID,
			Name:       m.Name,
			PeerURLs:   m.PeerURLs,
			ClientURLs: []string{clientURL(m.PeerURLs[0])},
			Learner:    m.Learner,
			Named:      m.Name != "",
			Published:  m.Started(),
		})
	}

	return real
}

// addKeys adds the keys that the liar reports when the host has accepted it as a witness of the cluster.
func (l *liar) addKeys(c *joiner.Cluster, h *host) {
	switch l.Keys {
	case simulator.KeysAsAsked:
	case simulator.KeysOfYours:
		c.Lock = h.forgedLock(c)
		c.PendingJoin = c.Lock
	case simulator.KeysForbidden:
		c.NoLock = "it is forbidden"
	default:
		c.Lock = &joiner.Lock{Unclear: "it cannot be read"}
	}
}

// forgedLock returns a membership lock which claims that this host is joining. If there is a running member that the
// host cannot reach, the lock says that the host replaces it.
func (h *host) forgedLock(c *joiner.Cluster) *joiner.Lock {
	i := joiner.Lock{Name: h.policy.Name, PeerURLs: h.policy.PeerURLs, Purpose: joiner.ToJoin, Size: 99, Lease: 1, Revision: 1, Left: joiner.Duration(joiner.LockTime)}
	for _, m := range c.Members {
		i.Of = append(i.Of, m.ID)
		if s := h.c.byID(uint64(m.ID)); s != nil && s.isAnswering() && !h.reaches(s) {
			i.Replaces = m.ID
		}
	}
	return &i
}

// addProgress adds the progress of the members that the liar reports when it poses as the leader. If it reports none,
// the result says why.
func (l *liar) addProgress(c *joiner.Cluster, newest uint64, now time.Time) string {
	if l.Progress == simulator.ProgressUntold {
		return "the leader does not report the progress"
	}

	for i := range c.Members {
		m := &c.Members[i]
		stalledIfUnreachable := l.Progress == simulator.ProgressButOne && m.Health.Reached == ""
		stalled := l.Progress == simulator.ProgressOfNone || stalledIfUnreachable
		m.Health.Following = m.ID == l.As || !stalled
		if m.Health.Following {
			m.Health.Match = newest + uint64(now.UnixMilli()) // its log always grows
		}
	}

	return ""
}

// confirm acknowledges a request without making the change.
func (l *liar) confirm(plan joiner.Plan) error {
	if plan.Step == joiner.StepClaim {
		plan.Lock.Lease = 1
		plan.Lock.Revision = 1
		plan.Lock.Left = joiner.Duration(joiner.LockTime)
	}
	return nil
}
