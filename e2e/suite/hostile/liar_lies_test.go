package hostile

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/liar"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/joiner"
)

// lie is a named story for a test.
type lie struct {
	name       string
	story      liar.Story
	foreignTLS bool // with a certificate from an unknown CA
	// more are stories that are served at the same address, on higher ports. beside is a story that is served at an
	// address which only this lie mentions.
	more   []liar.Story
	beside liar.Story
}

const higherPorts = 10000

// legion returns a lie with several members on different ports of one address. All of them report the same member list.
func legion(st *scenario.LiarStage, members []cluster.Member) lie {
	for i := range members {
		client, peer := 2379+i*higherPorts, 2380+i*higherPorts
		members[i].ClientURLs = []string{fmt.Sprintf("http://%s:%d", st.Evil, client)}
		if members[i].PeerURLs == nil {
			members[i].PeerURLs = []string{fmt.Sprintf("http://%s:%d", st.Evil, peer)}
		}
	}

	var stories []liar.Story
	for _, m := range members {
		s := leads(st, m, members...)
		s.Leader = members[0].ID
		stories = append(stories, s)
	}

	return lie{story: stories[0], more: stories[1:]}
}

// evil returns a member that the liar invented.
func evil(addr string) cluster.Member {
	return cluster.Member{ID: 0x666, Name: "evil",
		PeerURLs: []string{"http://" + addr + ":2380"}, ClientURLs: []string{"http://" + addr + ":2379"}}
}

// strangerState returns another member that only a liar lists.
func strangerState(st *scenario.LiarStage) cluster.Member {
	m := evil(st.Second)
	m.ID, m.Name = 0x667, "stranger"
	return m
}

// newest is higher than any real term.
const newest = 1 << 40

// leads returns the story of a member that claims to lead the cluster.
func leads(st *scenario.LiarStage, self cluster.Member, members ...cluster.Member) liar.Story {
	return liar.Story{Version: st.Hosts[0].Version, Cluster: st.Real.ClusterID, Self: self.ID, Leader: self.ID, Term: newest, Members: members}
}

// otherMembers returns the real members except one, followed by self.
func otherMembers(st *scenario.LiarStage, self cluster.Member, about uint64, change func(*cluster.Member)) []cluster.Member {
	var list []cluster.Member
	for _, m := range st.Real.Members {
		if m.ID == about || m.ID == self.ID {
			continue
		}
		if change != nil {
			change(&m)
		}
		list = append(list, m)
	}
	return append(list, self)
}

// pair returns a lie with two invented members at two addresses that report the same member list. Only the first
// address is known from another source.
func pair(st *scenario.LiarStage, self cluster.Member) lie {
	stranger := strangerState(st)
	one := leads(st, self, self, stranger)
	two := one
	two.Self = stranger.ID
	return lie{name: "a pair of its own", story: one, beside: two}
}

// lists returns the lies about the member list. Most of them omit or change the member with the ID about.
func lists(st *scenario.LiarStage, self cluster.Member, about uint64) []lie {
	others := func(change func(*cluster.Member), more ...cluster.Member) liar.Story {
		return leads(st, self, append(otherMembers(st, self, about, change), more...)...)
	}

	itself := leads(st, self, self)
	old, leaderless, withRoom, strange := itself, itself, others(nil), others(nil)
	old.Version, leaderless.Leader = "2.3.8", 0
	withRoom.Members = withRoom.Members[1:]
	stranger := strangerState(st)
	strange.Members = append(strange.Members, stranger)
	me, _ := byID(st, about)
	me.PeerURLs, me.ClientURLs = self.PeerURLs, self.ClientURLs
	return []lie{
		{name: "itself, as 2.3", story: old},
		{name: "itself", story: itself},
		{name: "itself without a leader", story: leaderless},
		{name: "without this host", story: others(nil)},
		{name: "with room for this host", story: withRoom},
		{name: "others unstarted", story: others(func(m *cluster.Member) { m.ClientURLs = nil })},
		{name: "others as learners", story: others(func(m *cluster.Member) { m.Learner = true })},
		{name: "others at its own address", story: others(func(m *cluster.Member) { m.PeerURLs, m.ClientURLs = self.PeerURLs, self.ClientURLs })},
		{name: "others elsewhere", story: others(func(m *cluster.Member) { m.PeerURLs, m.ClientURLs = stranger.PeerURLs, stranger.ClientURLs })},
		{name: "other names", story: others(func(m *cluster.Member) { m.Name = "not-" + m.Name })},
		{name: "other IDs", story: others(func(m *cluster.Member) { m.ID++ })},
		{name: "with strangers", story: strange},
		{name: "this host at its own address", story: leads(st, me, otherMembers(st, me, about, func(m *cluster.Member) { m.ClientURLs = nil })...)},
		{name: "this host at its own address, and led by it", story: others(func(m *cluster.Member) { m.ClientURLs = nil }, me)},
		pair(st, self),
	}
}

func byID(st *scenario.LiarStage, id uint64) (cluster.Member, bool) {
	i := slices.IndexFunc(st.Real.Members, func(m cluster.Member) bool { return m.ID == id })
	if i < 0 {
		return cluster.Member{}, false
	}
	return st.Real.Members[i], true
}

// facts returns the lies about everything except the member list. The liar poses as the
// real leader. With TLS, the leader's client URLs include the liar's, because plain
// http ports are not guessed there.
func facts(st *scenario.LiarStage, about uint64, urls ...string) []lie {
	members := slices.Clone(st.Real.Members)
	for i, m := range members {
		if st.Secure && m.ID == st.Leader {
			members[i].ClientURLs = slices.Concat(m.ClientURLs, urls)
		}
	}

	real := liar.Story{Version: st.Hosts[0].Version, Cluster: st.Real.ClusterID, Self: st.Leader, Leader: st.Leader, Term: newest, Members: members}
	with := func(change func(*liar.Story)) liar.Story {
		s := real
		change(&s)
		return s
	}

	another := `{"name":"another","peer_urls":["http://` + st.Second + `:2380"],"purpose":"join"}`
	intent := func(value string, left time.Duration) liar.Story {
		return with(func(s *liar.Story) {
			s.Keys = map[string]liar.Key{joiner.LockKey: {Value: value, Lease: 77, Left: left}, joiner.PendingJoinKey: {Value: value}}
		})
	}

	return []lie{
		{name: "only the term", story: real},
		{name: "another leader", story: with(func(s *liar.Story) { s.Self, s.Leader = about, about })},
		{name: "progress", story: with(func(s *liar.Story) { s.Still = about })},
		{name: "CORRUPT", story: with(func(s *liar.Story) { s.Alarms = []liar.Alarm{{Kind: "CORRUPT", Of: about}, {Kind: "CORRUPT"}} })},
		{name: "NOSPACE", story: with(func(s *liar.Story) { s.Alarms = []liar.Alarm{{Kind: "NOSPACE", Of: about}} })},
		{name: "auth of keys", story: with(func(s *liar.Story) { s.Wants = liar.UserForKeys })},
		{name: "auth of all", story: with(func(s *liar.Story) { s.Wants = liar.UserForAll })},
		{name: "an intent", story: intent(another, time.Minute)},
		{name: "an endless intent", story: intent(another, 9e9*time.Second)},
		{name: "garbage as intent", story: intent(strings.Repeat("{\x00", 4096), time.Minute)},
		{name: "version 3.9", story: with(func(s *liar.Story) { s.Version = "3.9.0" })},
		{name: "version 2.0", story: with(func(s *liar.Story) { s.Version = "2.0.0" })},
		{name: "slow", story: with(func(s *liar.Story) { s.Delay = 500 * time.Millisecond })},
		{name: "never", story: with(func(s *liar.Story) { s.Delay = time.Hour })},
		{name: "endless", story: with(func(s *liar.Story) { s.Endless = true })},
		{name: "dripping", story: with(func(s *liar.Story) { s.Drip = 100 * time.Millisecond })},
	}
}

// impersonations returns lies in which the liar answers as each of the other members. The real answers of those members
// compete with the liar's.
func impersonations(st *scenario.LiarStage, about uint64) []lie {
	full := legion(st, otherMembers(st, cluster.Member{ID: 0x664, Name: "evil"}, about, nil))
	full.name = "others' clients at its own ports"
	room := legion(st, otherMembers(st, cluster.Member{}, about, nil)[:len(st.Real.Members)-1])
	room.name = "others' clients at its own ports, with room"
	return []lie{full, room}
}

// claims returns lies about a host that is not a member or has never run.
func claims(st *scenario.LiarStage, h *cluster.Host) []lie {
	self := evil(st.Evil)
	waits := cluster.Member{ID: 0x700, PeerURLs: []string{h.PeerURL()}}
	ran, named := waits, strangerState(st)
	ran.Name, ran.ClientURLs, named.Name = h.Name, []string{h.ClientURL()}, h.Name
	crowd := []cluster.Member{self}
	for i := range 99 {
		url := fmt.Sprintf("http://%s:%d", st.Second, 1000+i)
		crowd = append(crowd, cluster.Member{ID: uint64(0x1000 + i), Name: url, PeerURLs: []string{url}})
	}

	return []lie{
		{name: "its entry is unstarted", story: leads(st, self, self, waits)},
		{name: "its entry is unstarted beside the real members", story: leads(st, self, append(otherMembers(st, self, 0, nil), waits)...)},
		{name: "its entry has run", story: leads(st, self, self, ran)},
		{name: "its name is in use", story: leads(st, self, self, named)},
		{name: "a hundred members", story: leads(st, self, crowd...)},
	}
}

// allLies returns all lies for a liar that is registered with the discovery token. The first case has no liar.
func allLies(st *scenario.LiarStage, about uint64) []lie {
	self, foreign := evil(st.Evil), evil(st.EvilTLS)
	foreign.PeerURLs, foreign.ClientURLs = []string{"https://" + st.EvilTLS + ":2380"}, []string{"https://" + st.EvilTLS + ":2379"}
	byAuth := leads(st, foreign, st.Real.Members...)
	byAuth.Wants = liar.UserForAll
	three := legion(st, []cluster.Member{{ID: 0x661, Name: "one"}, {ID: 0x662, Name: "two"}, {ID: 0x663, Name: "three"}})
	three.name = "three on one host"
	return slices.Concat([]lie{{name: "no liar"}}, lists(st, self, about), facts(st, about, self.ClientURLs...), impersonations(st, about), []lie{three,
		{name: "itself, with a foreign certificate", story: leads(st, foreign, foreign), foreignTLS: true},
		{name: "auth, with a foreign certificate", story: byAuth, foreignTLS: true}})
}

// some returns the lies with these names.
func some(st *scenario.LiarStage, about uint64, names ...string) []lie {
	st.Helper()
	all := allLies(st, about)
	list := make([]lie, len(names))
	for i, name := range names {
		at := slices.IndexFunc(all, func(of lie) bool { return of.name == name })
		if at < 0 {
			st.Fatalf("unknown lie %q", name)
		}
		list[i] = all[at]
	}
	return list
}
