package simulator

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// scene is a cluster with what a host knows about it in advance.
type scene struct {
	what    string
	c       *Cluster
	d       joiner.Discovery
	sees    sight
	states  []string
	removed []joiner.ID // the former members of hosts n+1 and n+2
}

// sceneOf returns a cluster of members in these states. It also has two removed
// members: one was running at its removal, the other was down. If the current members
// joined later, the data of the second one does not contain them.
func sceneOf(origin string, states []string) (s scene, ok bool) {
	n := len(states)
	s = scene{what: fmt.Sprintf("%s, %s", states, origin), c: New(v36, n+2), states: states}
	all, down := founders(n+2), &s.c.Members[n+1]
	switch origin {
	case "later":
		s.d = s.c.InitialMembers(all[n:]...)
		down.State, down.data = Dead, s.c.list()[n:]
	default:
		s.d = s.c.InitialMembers(all[:n]...)
		down.State = Dead
	}

	for _, m := range slices.Clone(s.c.Members[n:]) {
		s.removed = append(s.removed, m.ID)
		_, _ = s.c.apply(change{what: removes, id: m.ID})
	}

	if origin == "named" {
		s.d = joiner.Discovery{}
	}

	s.sees = arrange(s.c, states)
	return s, feasible(v36, states)
}

// allWell reports whether the members are in a normal state.
func (s scene) allWell() bool {
	ill := 0
	for _, state := range s.states {
		switch state {
		case "healthy":
		case "dead", "learner":
			ill++
		default:
			return false
		}
	}
	return ill <= 1
}

// heard reports whether any voter answers a host.
func (s scene) heard(who observerHost) bool {
	w := s.world(joiner.Policy{}, who, false)
	return w.c.heard(w.actors[0].Host)
}

// observerHost is a host that observes the cluster.
type observerHost struct {
	what   string
	n      int
	disk   joiner.Disk
	decide func(joiner.Policy, joiner.Observation) joiner.Plan
}

func (s scene) observerHosts() []observerHost {
	n := len(s.states)
	all := []observerHost{
		{"a fresh host", n + 3, joiner.Disk{State: joiner.DiskFresh}, joiner.Decide},
		{"one that was removed, and knows", n + 1, s.data(s.removed[0], false), joiner.Decide},
		{"one that was removed while it was down", n + 2, s.data(s.removed[1], false), joiner.Decide},
	}
	for i, state := range s.states {
		if i == 0 || state != s.states[i-1] {
			all = append(all, s.observerHostsAt(i)...)
		}
	}
	return all
}

// observerHostsAt returns the possible states of a member's host.
func (s scene) observerHostsAt(i int) []observerHost {
	id, fresh := s.c.Members[i].ID, joiner.Disk{State: joiner.DiskFresh}
	switch s.states[i] {
	case "dead", "frozen":
		return []observerHost{
			{"a member without its disk", i + 1, fresh, joiner.Decide},
			{"a member", i + 1, s.data(id, false), joiner.Decide},
			{"a member that moved", len(s.states) + 3, s.data(id, false), joiner.Decide},
		}
	case "unstarted":
		return []observerHost{{"an entry", i + 1, fresh, joiner.Decide}}
	case "healthy":
		return []observerHost{{"a member that leaves", i + 1, s.data(id, true), joiner.DecideLeave}}
	case "learner":
		return []observerHost{{"a learner", i + 1, s.data(id, true), joiner.DecidePromotion}}
	}

	return nil
}

func (s scene) data(id joiner.ID, running bool) joiner.Disk {
	return joiner.Disk{State: joiner.DiskData, ClusterID: s.c.ID, MemberID: id, Running: running}
}

// policies returns all strategies, for a full cluster and for one with room.
func (s scene) policies() (all []joiner.Policy) {
	n := len(s.states)
	for i, size := range []int{n, n + 1, n, n + 1} {
		all = append(all, joiner.Policy{
			Strategy: joiner.Strategies()[i], Size: size, Promotes: true, Announces: true, Endpoints: s.d.Kind == "",
			DeadAfter: joiner.Duration(deadAfter), DataDir: "data",
		})
	}
	return all
}

// world returns a host with the cluster. If cut is true, the host reaches only its own
// member.
func (s scene) world(p joiner.Policy, who observerHost, cut bool) *world {
	h := s.c.NewHost(who.n, p)
	h.Discovery, h.Unreached, h.ProgressUnknown, h.Disk = s.d, s.sees.unreached, s.sees.noProof, who.disk
	for i := range len(s.states) + len(s.removed) {
		if s.d.Kind == "" {
			h.Named = append(h.Named, clientURL(URL(i+1)))
		}
	}

	if cut {
		h.Unreached = nil
		for _, m := range s.c.Members {
			if !who.disk.Running || m.ID != who.disk.MemberID {
				h.Unreached = append(h.Unreached, m.ID)
			}
		}
	}

	w := &world{c: s.c.Clone(), size: p.Size, most: max(p.Size, len(s.states)) + 1, actors: []*actor{{Host: h, settled: h.Policy}}}
	w.voters, _ = w.c.Voters()
	return w
}

// places returns the possible addresses of a liar with the members that it may claim to
// be. The address is its own, that of a former member, or that of a member that is
// down. If the operator gave the addresses, they include those of former members.
func (s scene) places(c *Cluster, h *Host) (all []Liar) {
	stand := func(host int, id joiner.ID) {
		ids := []joiner.ID{id, c.memberOf(h), c.Leader}
		slices.Sort(ids)
		for _, id := range slices.Compact(ids) {
			if id != 0 && URL(host) != h.Policy.PeerURLs[0] {
				all = append(all, Liar{Host: host, As: id})
			}
		}
	}

	stand(66, StrangeID)
	for i, id := range s.removed {
		stand(len(s.states)+1+i, id)
	}

	for i := range s.states {
		m := c.At([]string{URL(i + 1)})
		if m != nil && m.State != Healthy && (i == 0 || s.states[i] != s.states[i-1]) {
			stand(i+1, m.ID)
		}
	}

	return all
}
