package simulator

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// State is the state of a member's process.
type State byte

// These are the states of a process.
const (
	Unstarted State = iota // never ran
	Healthy                // running and connected to the others
	Dead                   // stopped: its addresses refuse connections
	Frozen                 // hanging: connections stay open without answers
	CutOff                 // partitioned from both the other members and the hosts
	Parted                 // partitioned from the other members, but hosts still reach it
)

func (s State) String() string {
	return []string{"unstarted", "healthy", "dead", "frozen", "cut off", "parted"}[s]
}

// Log is how much of the log a member has.
type Log byte

// These are the states of a log.
const (
	NoLog    Log = iota // never acknowledged an entry
	Behind              // has less than 90 %, so etcd does not promote it
	CaughtUp            // had all entries when it was last healthy
)

const (
	// HealthInterval is how long a connection must have existed before etcd counts it (etcdserver, HealthInterval).
	HealthInterval = 5 * time.Second
	// hangNoticed is how long etcd up to 3.4 takes to drop a hanging peer (rafthttp, ConnReadTimeout).
	hangNoticed = 5 * time.Second
	// partitionNoticed is how long the leader of etcd 3.5 and later takes to drop an unreachable peer (measured: 69-76 s). Its
	// followers never drop it.
	partitionNoticed = 75 * time.Second
	// electionTimeout is how long a leader without a quorum takes to step down.
	electionTimeout = time.Second
	// Horizon is the longest duration that matters to any rule. Longer durations are capped at it, so that the number of
	// states stays finite.
	Horizon = 2 * time.Minute
)

// Member is one member of the cluster.
type Member struct {
	ID         joiner.ID
	Name       string
	PeerURLs   []string // read-only, because clones share it
	ClientURLs []string // the URLs that it publishes
	Learner    bool
	Named      bool // listed with its name, so etcd counts it as started
	Published  bool // listed with its client URLs
	State      State
	Since      time.Duration // time in this state, at most Horizon
	Up         time.Duration // age of its connections, at most HealthInterval
	Log        Log

	data []joiner.Member // the member list in its data directory (see Data); read-only, because clones share it
}

// Cluster is a simulated etcd cluster. New creates one.
type Cluster struct {
	ID          joiner.ID
	Version     Version
	Strict      bool // --strict-reconfig-check
	MaxLearners int  // --max-learners of 3.6 and later, 1 in older versions
	Members     []Member
	Leader      joiner.ID // 0 for none
	Term        uint64
	LeaderSince time.Duration // time since the last change of leader, at most Horizon
	NoLock      string        // why the cluster cannot store the membership lock, "" if it can
	Liar        *Liar         // nil for none, read-only because clones share it

	deposed    joiner.ID    // the leader that lost its quorum
	pending    *change      // the pending change of the deposed leader, read-only
	intent     *joiner.Lock // the membership lock; read-only, because clones share it
	joinRecord *joiner.Lock // the join record, read-only too
	lastID     joiner.ID    // the last assigned member ID
	leftovers  []leftover   // data of removed members, append-only
	revision   int64        // of the key store
}

// URL returns the peer URL of host n.
func URL(n int) string { return fmt.Sprintf("http://10.0.0.%d:2380", n) }

// Name returns the name of host n.
func Name(n int) string { return fmt.Sprintf("n%d", n) }

// New creates a cluster of hosts 1 to n. All are healthy, and have been connected for at least HealthInterval. Their
// member IDs are 1 to n, and the first is the leader.
func New(version Version, n int) *Cluster {
	c := &Cluster{ID: 0xc1, Version: version, Strict: version.Strict(), MaxLearners: 1}
	for i := 1; i <= n; i++ {
		m := c.newMember(Name(i), []string{URL(i)})
		m.Named = true
		m.Published = true
		m.State = Healthy
		m.Log = CaughtUp
		m.Since = Horizon
		m.Up = HealthInterval
		c.Members = append(c.Members, m)
	}

	c.settle()
	c.LeaderSince = Horizon
	return c
}

func (c *Cluster) newMember(name string, peerURLs []string) Member {
	c.lastID++
	clientURLs := make([]string, len(peerURLs))
	for i, u := range peerURLs {
		clientURLs[i] = strings.TrimSuffix(u, ":2380") + ":2379"
	}
	return Member{ID: c.lastID, Name: name, PeerURLs: peerURLs, ClientURLs: clientURLs}
}

// Clone returns an independent copy.
func (c *Cluster) Clone() *Cluster {
	d := *c
	d.Members = slices.Clone(c.Members)
	return &d
}

// Member returns the member with this ID, or nil.
func (c *Cluster) Member(id joiner.ID) *Member {
	for i := range c.Members {
		if c.Members[i].ID == id {
			return &c.Members[i]
		}
	}
	return nil
}

// At returns the member with exactly these peer URLs, or nil.
func (c *Cluster) At(peerURLs []string) *Member {
	for i := range c.Members {
		if sameURLs(c.Members[i].PeerURLs, peerURLs) {
			return &c.Members[i]
		}
	}
	return nil
}

func sameURLs(a, b []string) bool {
	if len(a) == 1 && len(b) == 1 {
		return a[0] == b[0]
	}
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}
