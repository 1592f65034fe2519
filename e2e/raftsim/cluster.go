package raftsim

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/joiner"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

const clusterID = 0xc1

// Cluster is a cluster with all servers that ever belonged to it.
type Cluster struct {
	*clock
	random    *rand.Rand
	servers   []*server // at most one for each URL
	lastID    uint64
	mail      []etcd.Message           // under way
	late      []etcd.Message           // room for those of deliver
	cut       map[string]time.Time     // URLs without any network, and since when
	far       map[string]bool          // URLs on the smaller side of a split network
	unseen    map[link]bool            // members that only one host cannot reach
	broken    map[link]bool            // pairs of hosts that do not reach each other
	closed    map[string]time.Time     // URLs whose firewall rejects new inbound connections, and since when
	proposals []func(at *server) error // by their number in the log
	images    []image                  // by the number in a snapshot
	founding  map[joiner.ID]*origin
	liar      *liar                     // nil for none
	lied      bool                      // there was one
	tls       bool                      // only the members have certificates
	lax       bool                      // etcd runs with --strict-reconfig-check=false
	brisk     bool                      // see brisk.go
	unread    bool                      // nothing is logged: most of many histories are never read
	reliable  bool                      // no message is lost or late
	reads     uint64                    // to number them
	registry  *registry                 // nil if the hosts get the addresses of the members
	first     int                       // the administrator still names the first hosts, so many; 0 for the present ones
	records   map[string]*joiner.Record // of the founders, by peer URL
	ran       map[string]bool           // the peer URLs at which an etcd has run
	troubles  map[string]trouble        // of the hosts, by peer URL
	upgraded  map[string]bool           // the peer URLs of the hosts with the next minor of etcd
	raised    bool                      // the cluster has its version
	// clientWrites are the numbers that the client writes, by the number of the proposal.
	clientWrites map[uint64]int
	changing     int    // steps of hosts that are under way
	works        uint64 // how often a server has worked
	known        facts
	progress     map[uint64]progress    // room for that of a leader
	changes      map[string]*changeRead // by the data of their entries
	judge
}

// link leads from a host that runs elastic-etcd to a member.
type link struct{ from, to string }

// addresses has the peer URL and the client URL of each host.
var addresses = func() (all [100]address) {
	for n := range all {
		peer := fmt.Sprintf("http://10.0.0.%d:2380", n)
		all[n] = address{peer, fmt.Sprintf("http://10.0.0.%d:2379", n), []string{peer}}
	}
	return all
}()

type address struct {
	peer, client string
	peers        []string // read-only
}

// URL returns the peer URL of host n.
func URL(n int) string { return addresses[n].peer }

// numberOf returns the number of the host with a peer URL or a client URL.
func numberOf(url string) int {
	n, err := strconv.Atoi(url[len("http://10.0.0.") : len(url)-len(":2380")])
	must(err)
	return n
}

// nameOf returns the name of a host. One that has moved keeps it with its data.
func (c *Cluster) nameOf(url string) string {
	if s := c.at(url); s != nil {
		return s.name
	}
	return "n" + strconv.Itoa(numberOf(url))
}

func clientURL(peer string) string { return strings.TrimSuffix(peer, ":2380") + ":2379" }

func newCluster(random *rand.Rand, size int) *Cluster {
	k := newClock()
	return &Cluster{
		clock: k, random: random, ran: map[string]bool{}, progress: map[uint64]progress{}, cut: map[string]time.Time{}, far: map[string]bool{}, unseen: map[link]bool{}, broken: map[link]bool{}, closed: map[string]time.Time{}, records: map[string]*joiner.Record{}, clientWrites: map[uint64]int{}, founding: map[joiner.ID]*origin{}, changes: map[string]*changeRead{}, troubles: map[string]trouble{}, upgraded: map[string]bool{}, judge: newJudge(k, size),
	}
}

// found starts a cluster of hosts 1 to n.
func (c *Cluster) found(n int) {
	founders, id := make([]membership.Member, n), joiner.ID(clusterID)
	for i := range founders {
		founders[i] = c.founder(URL(i + 1))
	}
	if c.registry != nil {
		id = c.registerAll(founders)
	}
	for _, m := range founders {
		c.bootstrap(id, m, founders)
	}
	if c.brisk {
		c.elect(c.any())
	}
}

// elect makes a server the leader at once.
func (c *Cluster) elect(s *server) {
	must(s.node.Campaign())
	s.work()
	c.reliable = true
	c.deliver()
	c.reliable = false
}

func (c *Cluster) founder(url string) membership.Member {
	m := membership.Member{ID: types.ID(c.nextID()), Attributes: membership.Attributes{Name: c.nameOf(url)}}
	m.PeerURLs = []string{url}
	if c.brisk {
		m.ClientURLs = []string{clientURL(url)}
	}
	return m
}

// bootstrap starts the etcd of a founder.
func (c *Cluster) bootstrap(cluster joiner.ID, m membership.Member, founders []membership.Member) {
	c.founds(cluster)
	s := &server{c: c, cluster: cluster, id: uint64(m.ID), name: m.Name, url: m.PeerURLs[0], disk: newDisk()}
	if c.founding[cluster] == nil {
		c.founding[cluster] = newOrigin(founders)
	}
	s.disk.found(c.founding[cluster])
	s.boot()
	c.servers = append(c.servers, s)
}

// origin is what every founder of a cluster writes by itself. It is worked out once.
type origin struct {
	entries []etcd.Entry
	voters  []uint64
	members *etcd.Backend
	listed  listing
}

func newOrigin(founders []membership.Member) *origin {
	o := &origin{members: etcd.NewBackend()}
	o.members.Found(founders)
	for i, m := range founders {
		change := addition(m, false)
		data, err := change.Marshal()
		must(err)
		o.entries = append(o.entries, etcd.Entry{Type: etcd.EntryConfChange, Term: 1, Index: uint64(i + 1), Data: data})
		o.voters = append(o.voters, uint64(m.ID))
	}
	return o
}

func (d *disk) found(o *origin) {
	d.conf.Voters, d.members, d.listed = slices.Clone(o.voters), o.members.Clone(), &o.listed
	must(d.Append(o.entries))
	d.applied = uint64(len(o.entries))
	must(d.SetHardState(etcd.HardState{Term: 1, Commit: d.applied}))
}

// addition is the change that adds a member, or promotes it.
func addition(m membership.Member, promotes bool) etcd.ConfChange {
	context, err := json.Marshal(membership.ConfigChangeContext{Member: m, IsPromote: promotes})
	must(err)
	kind := etcd.ConfChangeAddNode
	if m.IsLearner {
		kind = etcd.ConfChangeAddLearnerNode
	}
	return etcd.ConfChange{Type: kind, NodeID: uint64(m.ID), Context: context}
}

func (c *Cluster) nextID() uint64 { c.lastID++; return c.lastID }

// propose returns the number under which the log has a proposal.
func (c *Cluster) propose(do func(at *server) error) uint64 {
	c.proposals = append(c.proposals, do)
	return uint64(len(c.proposals) - 1)
}

// step delivers the messages. Then all servers work for one tick, unless that would change
// nothing. It reports whether the next step has nothing to do either.
func (c *Cluster) step() (idle bool) {
	c.expire()
	c.deliver()
	if c.brisk {
		idle = c.beatBriskly()
	} else {
		idle = c.settled() || c.beatAll()
	}
	c.noteFollowers(c)
	return idle
}

// beatAll lets all servers work for one tick, unless none can become the leader, which it reports.
func (c *Cluster) beatAll() (stuck bool) {
	if c.stuck() {
		return true
	}
	for _, i := range c.random.Perm(len(c.servers)) {
		c.servers[i].beat()
	}
	c.deliver()
	return false
}

// beat lets a server work for one tick.
func (s *server) beat() {
	if s.answers() && s.told() {
		s.node = nil
	}
	if !s.answers() {
		return
	}
	s.tick()
	if s.node.BasicStatus().Lead != 0 {
		s.publishes()
	}
	s.work()
}

// expire ends an intent whose lease has run out. Only a leader does that.
func (c *Cluster) expire() {
	for _, s := range c.servers {
		i := s.disk.keys.intent
		if i == nil || c.now.Before(s.disk.keys.expires) || !s.leads() {
			continue
		}
		_ = s.node.Propose(number(c.propose(func(at *server) error {
			if now := at.disk.keys.intent; now != nil && now.Revision == i.Revision && !c.now.Before(at.disk.keys.expires) {
				at.disk.keys.intent = nil
			}
			return nil
		})))
		s.work()
	}
}

// at returns the server at a peer URL, or nil.
func (c *Cluster) at(url string) *server {
	i := slices.IndexFunc(c.servers, func(s *server) bool { return s.url == url })
	if i < 0 {
		return nil
	}
	return c.servers[i]
}

// any returns one of the servers, or nil.
func (c *Cluster) any() *server {
	if len(c.servers) == 0 {
		return nil
	}
	return c.servers[c.random.IntN(len(c.servers))]
}

// archive puts the data of a host aside. A record then says that its etcd has run.
func (c *Cluster) archive(url string, plan joiner.Plan) {
	s, r := c.at(url), c.records[url]
	if s == nil {
		return
	}
	c.drop(url)
	if plan.RecordRun && r == nil && c.registry != nil {
		r = &joiner.Record{Token: token, MemberID: joiner.ID(s.id)}
	}
	c.records[url] = spent(r)
}

func spent(r *joiner.Record) *joiner.Record {
	if r == nil {
		return nil
	}
	now := *r
	now.Spent = true
	return &now
}

// lose takes the disk of a host, with all that is on it.
func (c *Cluster) lose(url string) {
	c.drop(url)
	delete(c.records, url)
}

// drop ends the etcd of a host, and takes its data away.
func (c *Cluster) drop(url string) {
	if s := c.at(url); s != nil {
		s.node = nil
		c.servers = slices.DeleteFunc(slices.Clone(c.servers), func(o *server) bool { return o == s })
	}
}

func (c *Cluster) byID(id uint64) *server {
	i := slices.IndexFunc(c.servers, func(s *server) bool { return s.id == id })
	if i < 0 {
		return nil
	}
	return c.servers[i]
}

func (c *Cluster) newestLeader() (leader *server) {
	for _, s := range c.servers {
		if s.leads() && (leader == nil || s.term() > leader.term()) {
			leader = s
		}
	}
	return leader
}

func (s *server) leads() bool { return s.answers() && s.node.BasicStatus().Lead == s.id }

// progress is the log of a member as the leader knows it.
type progress struct {
	match     uint64
	receiving bool // a snapshot
}

// progress returns that of all members, until the next call. Only the leader knows any.
func (s *server) progress() map[uint64]progress {
	all := s.c.progress
	clear(all)
	if s.leads() {
		s.node.WithProgress(func(id uint64, _ etcd.ProgressType, p etcd.Progress) {
			all[id] = progress{p.Match, p.State == etcd.StateSnapshot}
		})
	}
	return all
}

func (s *server) term() uint64 { return s.node.BasicStatus().Term }

// list returns the members as the server lists them, by ID. It is read-only.
func (s *server) list() []joiner.Member {
	l := s.disk.listed
	if l.members == nil {
		all := s.members.Members() // sorted
		l.members = make([]joiner.Member, len(all))
		for i, m := range all {
			l.members[i] = joiner.Member{ID: joiner.ID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, Learner: m.IsLearner}
		}
	}
	return l.members
}
