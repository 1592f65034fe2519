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
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

const clusterID = 0xc1

// Cluster is the world of one history: the servers of all hosts, the network between them, and the discovery service.
type Cluster struct {
	*clock
	random         *rand.Rand
	servers        []*server // at most one for each URL
	lastID         uint64
	inFlight       []etcd.Message                     // messages that have been sent, but not delivered
	delayBuffer    []etcd.Message                     // reused by deliver for the messages that it delays
	isolated       map[string]time.Time               // peer URLs without any network, and since when
	minoritySide   map[string]bool                    // peer URLs on the smaller side of a partition
	hidden         map[link]bool                      // elastic-etcd on a host cannot reach a member; raft messages still pass
	brokenLinks    map[link]bool                      // pairs of hosts that cannot reach each other
	firewalled     map[string]time.Time               // peer URLs whose firewall rejects new inbound connections, and since when
	proposals      []func(at *server) error           // a log entry contains only an index into this list
	snapshots      []snapshotContent                  // a raft snapshot contains only an index into this list
	origins        map[joiner.ID]*origin              // by cluster ID
	liar           *liar                              // nil if there is none
	hadLiar        bool                               // there was a liar at some point
	tls            bool                               // only the members have certificates
	lax            bool                               // etcd runs with --strict-reconfig-check=false
	hasReadTimeout bool                               // see readTimeout
	brisk          bool                               // see brisk.go
	noLog          bool                               // nothing is logged, because nobody reads most histories of a search
	reliable       bool                               // no message is lost or delayed
	lastRead       uint64                             // the number of the last linearizable read
	registry       *registry                          // nil if the hosts are configured with the addresses of the members
	staleHostCount int                                // if not 0, the configured addresses are outdated: they are those of hosts 1 to this number
	records        map[string]*joiner.BootstrapRecord // the bootstrap records, by peer URL
	troubles       map[string]trouble                 // the problems of the hosts, by peer URL
	upgraded       map[string]bool                    // the peer URLs of the hosts that have the next minor version of etcd
	versionRaised  bool                               // the cluster version is the next minor version
	// clientWrites are the numbers that the client has tried to write, by proposal number.
	clientWrites    map[uint64]int
	stepsInProgress int    // how many hosts are executing a step
	workCount       uint64 // how often server.work has been called
	cachedFacts     facts
	progressBuffer  map[uint64]progress       // reused by server.progress
	changes         map[string]*parsedChange  // parsed membership changes, by the data of their log entries
	proofPorts      [len(addresses)]proofPort // by host number
	lastNonce       int
	proofChanges    int                       // how often a host has begun to offer its proof, or has shown a new token
	list            *hostList                 // nil unless the hosts may bootstrap from a list
	hostFiles       [len(addresses)]hostFiles // by host number
	abortsStart     [len(addresses)]bool      // by host number: its next bootstrap leaves an empty WAL
	judge
}

// link is a pair of peer URLs: that of a host, and that of the host that it connects to.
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

// hostNumber returns the number of the host that has the given peer URL or client URL.
func hostNumber(url string) int {
	n, err := strconv.Atoi(url[len("http://10.0.0."):strings.LastIndexByte(url, ':')]) // a liar lists longer ports
	must(err)
	return n
}

// nameOf returns the member name of a host. A host that has changed its address keeps the name that is in its data.
func (c *Cluster) nameOf(url string) string {
	if s := c.serverAt(url); s != nil {
		return s.name
	}
	return "n" + strconv.Itoa(hostNumber(url))
}

func clientURL(peer string) string { return strings.TrimSuffix(peer, ":2380") + ":2379" }

func newCluster(random *rand.Rand, size int) *Cluster {
	k := newClock()
	return &Cluster{
		clock:          k,
		random:         random,
		progressBuffer: map[uint64]progress{},
		isolated:       map[string]time.Time{},
		minoritySide:   map[string]bool{},
		hidden:         map[link]bool{},
		brokenLinks:    map[link]bool{},
		firewalled:     map[string]time.Time{},
		records:        map[string]*joiner.BootstrapRecord{},
		clientWrites:   map[uint64]int{},
		origins:        map[joiner.ID]*origin{},
		changes:        map[string]*parsedChange{},
		troubles:       map[string]trouble{},
		upgraded:       map[string]bool{},
		judge:          newJudge(k, size),
	}
}

// startCluster bootstraps a cluster of hosts 1 to n, without running elastic-etcd.
func (c *Cluster) startCluster(n int) {
	founders := make([]membership.Member, n)
	id := joiner.ID(clusterID)
	for i := range founders {
		founders[i] = c.initialMember(URL(i + 1))
	}

	if c.registry != nil {
		id = c.registerAll(founders)
	}

	for _, m := range founders {
		c.bootstrap(id, m, founders)
	}

	if c.brisk {
		c.elect(c.randomServer())
	}
}

// elect makes a server the leader without waiting for an election timeout.
func (c *Cluster) elect(s *server) {
	must(s.node.Campaign())
	s.work()
	c.reliable = true
	c.deliver()
	c.reliable = false
}

func (c *Cluster) initialMember(url string) membership.Member {
	m := membership.Member{ID: types.ID(c.nextID()), Name: c.nameOf(url),
		PeerURLs: []string{url}}
	if c.brisk {
		m.ClientURLs = []string{clientURL(url)}
	}
	return m
}

// bootstrap starts the etcd of initial member m.
func (c *Cluster) bootstrap(cluster joiner.ID, m membership.Member, founders []membership.Member) {
	c.checkBootstrap(cluster)
	c.addInitialMember(cluster, m).bootAsInitialMember(founders)
}

// addInitialMember adds the server of initial member m, which has created its WAL, and has written nothing to it.
func (c *Cluster) addInitialMember(cluster joiner.ID, m membership.Member) *server {
	s := &server{c: c, cluster: cluster, id: uint64(m.ID), name: m.Name, url: m.PeerURLs[0], disk: newDisk()}
	c.servers = append(c.servers, s)
	return s
}

func (s *server) bootAsInitialMember(founders []membership.Member) {
	if s.c.origins[s.cluster] == nil {
		s.c.origins[s.cluster] = newOrigin(founders)
	}
	s.disk.bootstrap(s.c.origins[s.cluster])
	s.boot()
}

// origin is the log and the membership that each initial member of a cluster writes for itself at the bootstrap. It
// is computed once for each cluster.
type origin struct {
	entries    []etcd.Entry
	voters     []uint64
	members    *etcd.Backend
	memberList cachedMemberList
}

func newOrigin(founders []membership.Member) *origin {
	o := &origin{members: etcd.NewBackend()}
	o.members.Bootstrap(founders)
	for i, m := range founders {
		change := addChange(m, false)
		data, err := change.Marshal()
		must(err)
		o.entries = append(o.entries, etcd.Entry{Type: etcd.EntryConfChange, Term: 1, Index: uint64(i + 1), Data: data})
		o.voters = append(o.voters, uint64(m.ID))
	}
	return o
}

func (d *disk) bootstrap(o *origin) {
	d.conf.Voters, d.members, d.memberList = slices.Clone(o.voters), o.members.Clone(), &o.memberList
	must(d.Append(o.entries))
	d.applied = uint64(len(o.entries))
	must(d.SetHardState(etcd.HardState{Term: 1, Commit: d.applied}))
}

// addChange returns the membership change that adds or promotes a member.
func addChange(m membership.Member, promotes bool) etcd.ConfChange {
	context, err := json.Marshal(membership.ConfigChangeContext{Member: m, IsPromote: promotes})
	must(err)
	kind := etcd.ConfChangeAddNode
	if m.IsLearner {
		kind = etcd.ConfChangeAddLearnerNode
	}
	return etcd.ConfChange{Type: kind, NodeID: uint64(m.ID), Context: context}
}

func (c *Cluster) nextID() uint64 { c.lastID++; return c.lastID }

// newProposal registers what a server does when it applies a proposal, and returns the number that stands for the
// proposal in the log. It does not pass anything to raft.
func (c *Cluster) newProposal(do func(at *server) error) uint64 {
	c.proposals = append(c.proposals, do)
	return uint64(len(c.proposals) - 1)
}

// step runs one tick: it delivers the messages, and then ticks all servers unless that would change nothing. It
// reports whether the next tick has nothing to do either.
func (c *Cluster) step() (idle bool) {
	c.expireMembershipLock()
	c.deliver()
	if c.brisk {
		idle = c.tickBriskly()
	} else {
		idle = c.isSettled() || c.tickAll()
	}
	c.noteCaughtUp(c)
	return idle
}

// tickAll runs one tick on all servers, in random order. If no server can become the leader, it does nothing and
// returns true.
func (c *Cluster) tickAll() (stuck bool) {
	if c.isStuck() {
		return true
	}
	for _, i := range c.random.Perm(len(c.servers)) {
		c.servers[i].runTick()
	}
	c.deliver()
	return false
}

// runTick runs one tick on a server. A server that learns of its own removal exits instead.
func (s *server) runTick() {
	if s.isAnswering() && s.learnsOfRemoval() {
		s.node = nil
	}
	if !s.isAnswering() {
		return
	}
	s.tick()
	if s.node.BasicStatus().Lead != 0 {
		s.publishIfDue()
	}
	s.work()
}

// expireMembershipLock deletes the membership lock if its lease has expired. As in etcd, only a leader does that.
func (c *Cluster) expireMembershipLock() {
	for _, s := range c.servers {
		i := s.disk.keys.membershipLock
		if i == nil || c.now.Before(s.disk.keys.lockExpires) || !s.isLeader() {
			continue
		}
		_ = s.node.Propose(encodeNumber(c.newProposal(func(at *server) error {
			if now := at.disk.keys.membershipLock; now != nil && now.Revision == i.Revision && !c.now.Before(at.disk.keys.lockExpires) {
				at.disk.keys.membershipLock = nil
			}
			return nil
		})))
		s.work()
	}
}

// serverAt returns the server at a peer URL, or nil.
func (c *Cluster) serverAt(url string) *server {
	i := slices.IndexFunc(c.servers, func(s *server) bool { return s.url == url })
	if i < 0 {
		return nil
	}
	return c.servers[i]
}

// randomServer returns a random server, or nil if there is none.
func (c *Cluster) randomServer() *server {
	if len(c.servers) == 0 {
		return nil
	}
	return c.servers[c.random.IntN(len(c.servers))]
}

// archive moves the data of a host away. Its bootstrap record, if it has one, then says that etcd has run there.
func (c *Cluster) archive(url string, plan joiner.Plan) {
	s := c.serverAt(url)
	r := c.records[url]
	if s == nil {
		return
	}
	c.dropServer(url)
	if plan.RecordRun && r == nil && (c.registry != nil || c.list != nil) {
		r = &joiner.BootstrapRecord{Token: token, MemberID: joiner.ID(s.id)}
	}
	c.records[url] = spentCopy(r)
}

// spentCopy returns a copy of a bootstrap record which says that etcd has run. It returns nil for nil.
func spentCopy(r *joiner.BootstrapRecord) *joiner.BootstrapRecord {
	if r == nil {
		return nil
	}
	now := *r
	now.Spent = true
	return &now
}

// loseDisk destroys the disk of a host, including its bootstrap record and the files that show its past.
func (c *Cluster) loseDisk(url string) {
	c.dropServer(url)
	delete(c.records, url)
	*c.filesAt(url) = hostFiles{}
}

// dropServer stops the etcd of a host, and deletes its data.
func (c *Cluster) dropServer(url string) {
	if s := c.serverAt(url); s != nil {
		s.node = nil
		c.servers = filter.Drop(c.servers, func(o *server) bool { return o == s })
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
		if !s.isLeader() {
			continue
		}
		if leader == nil || s.term() > leader.term() {
			leader = s
		}
	}
	return leader
}

func (s *server) isLeader() bool { return s.isAnswering() && s.node.BasicStatus().Lead == s.id }

// progress is what the leader knows about the log of a member.
type progress struct {
	match     uint64
	receiving bool // the member is receiving a snapshot
}

// progress returns the progress of all members. The map is valid until the next call, and is empty unless the server
// is the leader.
func (s *server) progress() map[uint64]progress {
	all := s.c.progressBuffer
	clear(all)
	if s.isLeader() {
		s.node.WithProgress(func(id uint64, _ etcd.ProgressType, p etcd.Progress) {
			all[id] = progress{p.Match, p.State == etcd.StateSnapshot}
		})
	}
	return all
}

func (s *server) term() uint64 { return s.node.BasicStatus().Term }

// memberList returns the members that this server knows, sorted by ID. The caller must not modify the list.
func (s *server) memberList() []joiner.Member {
	l := s.disk.memberList
	if l.members == nil {
		all := s.members.Members() // sorted
		l.members = make([]joiner.Member, len(all))
		for i, m := range all {
			l.members[i] = joiner.Member{ID: joiner.ID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, Learner: m.IsLearner}
		}
	}
	return l.members
}
