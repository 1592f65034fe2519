package simulator

import (
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// etcd's answers depend on the connections between its members, which a trace does not record. A connection is therefore
// assumed to be in any state that the states of its two processes allow.
const (
	closeDelay   = 2 * time.Second    // how long until the connections of an exited process are closed
	connectDelay = 2 * HealthInterval // how long until etcd counts the connections of a new process
)

// link is the state of the connection between two members.
type link byte

const (
	none  link = iota
	young      // younger than HealthInterval
	old
)

var allLinks = []link{old, young, none}

// canAnswer reports whether etcd can give the wanted answer to a call, in any of the states that the connections may
// have during a span.
func (a *audit) canAnswer(now *Cluster, c Call, s Span, want string) bool {
	return slices.ContainsFunc(now.Members, func(at Member) bool {
		return !at.Learner && a.server(at.host(), s).State != "down" && a.canAnswerAt(now.Clone(), at, 0, c, s, want)
	})
}

// canAnswerAt tries all states of the connections from the member `at` to member i and to the members after it.
func (a *audit) canAnswerAt(now *Cluster, at Member, i int, c Call, s Span, want string) bool {
	if i == len(now.Members) {
		now.Leader = at.ID
		return Verdict(now.Clone().request(at.ID, c)) == want
	}

	m := &now.Members[i]
	m.Log = CaughtUp
	if want == "notready" || !a.mayHaveRun(m.host(), s.To) {
		m.Log = Behind
	}

	links := []link{old}
	if m.ID != at.ID && !m.Learner {
		links = a.links(at.host(), m.host(), s)
	}

	return slices.ContainsFunc(links, func(l link) bool {
		if l == young && m.ID != joiner.ID(c.N) {
			return false // etcd counts it as none
		}
		now.Members[i].connect(l)
		return a.canAnswerAt(now, at, i+1, c, s, want)
	})
}

func (m *Member) connect(l link) {
	m.State = Healthy
	m.Up = 0
	switch l {
	case none:
		m.State = Dead
	case old:
		m.Up = HealthInterval
	}
}

func (c *Cluster) request(at joiner.ID, call Call) (err error) {
	id := joiner.ID(call.N)
	switch call.Verb {
	case "remove":
		err = c.Remove(at, id)
	case "promote":
		err = c.Promote(at, id)
	case "update":
		err = c.Update(at, id, URL(call.Host))
	default:
		_, err = c.add(at, []string{URL(call.Change.Host)}, call.Verb == "add learner")
	}
	return err
}

// host returns the number of the host that has the URL of a member.
func (m *Member) host() (n int) {
	_, _ = fmt.Sscanf(m.PeerURLs[0], "http://10.0.0.%d:2380", &n)
	return n
}

// links returns the states that a connection may have at some time during a span.
func (a *audit) links(at, to int, s Span) []link {
	here, there := a.server(at, s), a.server(to, s)
	switch {
	case here.State == "up" && there.State == "down" && there.From+closeDelay <= s.From &&
		!a.hadFault(at, Span{there.From - closeDelay, s.To}) && !a.hadFault(to, Span{there.From - closeDelay, s.To}):
		return []link{none}
	case here.State != "up" || there.State != "up":
		return allLinks
	case a.isNew(here, s) || a.isNew(there, s):
		return []link{young, none}
	case a.isOld(here, there, s):
		return []link{old}
	}

	return allLinks
}

// server returns the state that a host had throughout a span, or the zero value if there is none.
func (a *audit) server(host int, s Span) Server {
	i := slices.IndexFunc(a.Servers, func(o Server) bool { return o.Host == host && o.From <= s.From && o.To >= s.To })
	if i < 0 {
		return Server{}
	}
	return a.Servers[i]
}

// previousState returns the state that the same host had before the given state.
func (a *audit) previousState(now Server) (previousState Server) {
	for _, o := range a.Servers {
		if o.Host == now.Host && o.To <= now.From && o.To >= previousState.To && o != now {
			previousState = o
		}
	}
	return previousState
}

func (a *audit) isNew(now Server, s Span) bool {
	last := a.previousState(now)
	return last.State == "down" && last.To+HealthInterval > s.To
}

// isOld reports whether a connection is old enough for etcd to count it. After a network fault, an etcd may
// consider a healthy peer lost for as long as it runs (peer-stays-lost in docs/reference/defects.md).
func (a *audit) isOld(here, there Server, s Span) bool {
	life := Span{here.From, s.To}
	return max(here.From, there.From)+connectDelay <= s.From && a.previousState(here).State != "unsure" && !a.hadFault(there.Host, life)
}

// hadFault reports whether a host had a fault at some time during a span.
func (a *audit) hadFault(host int, s Span) bool {
	return slices.ContainsFunc(a.Servers, func(o Server) bool { return o.Host == host && o.State == "unsure" && o.To >= s.From && o.From <= s.To })
}

// mayHaveRun reports whether the etcd of a host may have run before some time.
func (a *audit) mayHaveRun(host int, before time.Duration) bool {
	return slices.ContainsFunc(a.Servers, func(o Server) bool { return o.Host == host && o.State != "down" && o.From <= before })
}

// wasUp reports whether the member that another host wants to remove was up, and had established connections to all other
// members that were up.
func (a *audit) wasUp(now *Cluster, c Call) bool {
	m := now.Member(joiner.ID(c.N))
	if m == nil || m.host() == c.Host {
		return false
	}
	then := Span{c.From, c.From}
	return !slices.ContainsFunc(now.Members, func(at Member) bool {
		return at.ID != m.ID && a.server(at.host(), then).State != "down" && !slices.Equal(a.links(at.host(), m.host(), then), []link{old})
	})
}
