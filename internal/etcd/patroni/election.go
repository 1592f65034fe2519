package patroni

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// ElectionState says what a held election waits for. The values appear in the JSON of status.
type ElectionState string

// The states of an election.
const (
	NodesMissing  ElectionState = "nodes-missing"
	NodesUnknown  ElectionState = "nodes-unknown"
	HeldAndPaused ElectionState = "paused"
	Diverged      ElectionState = "diverged"
	NoFailover    ElectionState = "nofailover"
	Settling      ElectionState = "settling" // it is released once the positions have stopped changing
	Released      ElectionState = "released"
	Elected       ElectionState = "elected" // a node has the leader key, but has not written its position yet
)

// Contender is a known node. Its position is zero until it has reported one.
type Contender struct {
	Name       string `json:"name"`
	State      string `json:"state"` // as Patroni reports it, or unregistered or noData
	Timeline   int64  `json:"timeline"`
	Position   int64  `json:"position"`
	NoFailover bool   `json:"nofailover"`
}

// unregistered is the state of a node without a key, whose Patroni is stopped or cannot use etcd.
const unregistered = "missing"

// noData is the state of a node with an empty data directory. It waits for a leader to copy from, so it cannot be waited for.
const noData = "no data"

// LSN returns the position as PostgreSQL prints it.
func (c Contender) LSN() string { return fmt.Sprintf("%X/%X", c.Position>>32, uint32(c.Position)) }

func (c Contender) hasReported() bool { return c.State == "running" && c.Position > 0 }

func (c Contender) isUnregistered() bool { return c.State == unregistered }

// lacksPosition reports whether the node may have a database, but has not said how far that is.
func (c Contender) lacksPosition() bool { return !c.hasReported() && c.State != noData }

// lacksTimeline reports whether the node has a position without a timeline. A standby that does not stream learns its timeline
// only through a replication connection to its own PostgreSQL (get_replica_timeline in Patroni's postgresql/__init__.py).
func (c Contender) lacksTimeline() bool { return c.hasReported() && c.Timeline == 0 }

// Election is the decision about a cluster whose election is held.
type Election struct {
	Cluster Cluster
	State   ElectionState
	Reason  string
	Nodes   []Contender // the most advanced first
	// Writes are the edits to make at once. Release are those to make once the Decisive nodes have not changed for
	// SettleTime. The caller must write both with a compare-and-swap.
	Writes, Release []revbump.Edit

	isStandby bool
}

// ElectionIn decides about the cluster in dir, from its current keys. It returns false if the election is not held. The
// parameter all lists the directories of the other clusters, from which a group of Citus is recognized.
func ElectionIn(data *Data, dir string, all []string) (e Election, held bool) {
	s := data.in(dir)
	m, held := markerIn(s.keys["status"])
	if !held {
		return e, false
	}

	m.add(slices.Sorted(maps.Keys(s.registered))...) // a node that registers and disappears again is still waited for
	config := s.keys["config"]
	if config != nil {
		m.MaxLag = maxLag(config)
	}

	e = Election{Cluster: clusterAt(dir, all, config), Nodes: s.contenders(m.Nodes), isStandby: isStandby(config)}
	if leader := string(s.keys["leader"]); leader != "" {
		e.State = Elected
		e.Reason = leader + " is the leader"
		// Patroni before 2.1 never writes "status", so the marker would outlive the hold.
		if node := parseContender(leader, s.keys["members/"+leader]); node.hasReported() && s.keys[legacyOptime] != nil {
			e.Writes = s.writesFor(dir, node.Position, nil)
		}
		return e, true
	}

	e.State, e.Reason = e.judge(m.Listed)
	e.Writes = s.writesFor(dir, heldOptime, &m)
	if e.State != Settling {
		return e, true
	}

	// A node takes part if it is at most MaxLag behind optime. With this sum only the best qualifies, even if it is slow to answer.
	e.Release = s.writesFor(dir, e.Nodes[0].Position+m.MaxLag, &m)
	switch {
	case len(e.Release) == 0:
		e.State = Released
		e.Reason = "it is released, but no node has taken the leader key yet"
		e.Writes = nil
	case e.isStandby: // its nodes keep replicating from the source, so their positions never settle
		e.Writes = e.Release
		e.Release = nil
	}

	return e, true
}

func clusterAt(dir string, all []string, config []byte) Cluster {
	var prefixes []string
	for _, other := range all {
		prefixes = append(prefixes, other+"/")
	}
	c := Cluster{Dir: dir}
	c.Scope, c.Group = scopeOf(dir, prefixes)
	c.setConfig(config)
	return c
}

// writesFor returns the writes that are needed to have this optime and marker.
func (s *stored) writesFor(dir string, optime int64, m *marker) []revbump.Edit {
	h := Hold{Dir: dir}
	if old, value := s.keys[legacyOptime], strconv.AppendInt(nil, optime, 10); old != nil && !bytes.Equal(old, value) {
		h.put(legacyOptime, value)
	}
	if value := statusWith(s.keys["status"], optime, m); !bytes.Equal(s.keys["status"], value) {
		h.put("status", value)
	}
	return h.Edits
}

func (s *stored) contenders(known []string) []Contender {
	nodes := []Contender{}
	registered := slices.Collect(maps.Keys(s.registered))
	for _, name := range registered {
		nodes = append(nodes, parseContender(name, s.keys["members/"+name]))
	}

	for _, name := range known {
		if !slices.ContainsFunc(registered, func(node string) bool { return refersTo(name, node) }) {
			nodes = append(nodes, Contender{Name: name, State: unregistered})
		}
	}

	slices.SortFunc(nodes, func(a, b Contender) int {
		return cmp.Or(cmp.Compare(b.Position, a.Position), cmp.Compare(a.Name, b.Name))
	})

	if !slices.ContainsFunc(nodes, Contender.lacksTimeline) { // an unknown timeline may be the newest
		slices.SortStableFunc(nodes, func(a, b Contender) int { return cmp.Compare(b.Timeline, a.Timeline) })
	}

	return nodes
}

func parseContender(name string, value []byte) Contender {
	var fields struct {
		State    string
		Role     string
		Timeline int64
		Position int64 `json:"xlog_location"`
		Tags     map[string]json.RawMessage
	}
	_ = json.Unmarshal(value, &fields) // then the node has not reported
	c := Contender{Name: name, State: cmp.Or(fields.State, "unknown"), Timeline: fields.Timeline, Position: fields.Position}
	if fields.Role == "uninitialized" && fields.State == "stopped" { // in other states, it may be restoring a backup
		c.State = noData
	}

	if tag := fields.Tags["nofailover"]; tag != nil { // it takes precedence (tags.py)
		c.NoFailover = isSet(tag)
	} else if priority, given := number(fields.Tags["failover_priority"]); given {
		c.NoFailover = priority <= 0
	}

	return c
}

// judge returns Settling if the first node has every row that any node has, and it or its equal can be promoted.
func (e Election) judge(listed bool) (ElectionState, string) {
	missing := e.namesOf(Contender.lacksPosition)
	switch {
	case e.Cluster.Paused:
		return HeldAndPaused, "Patroni is paused, so it neither starts nor promotes PostgreSQL"
	case missing != "":
		return NodesMissing, "there is no WAL position yet from " + missing + ", which may have the newest rows"
	case !listed || len(e.Nodes) == 0:
		return NodesUnknown, "the old data does not list the nodes, so one that is still down may have the newest rows"
	case !e.Nodes[0].hasReported():
		return NodesMissing, "no node has a database"
	}

	best := e.Nodes[0]
	diverged := e.namesOf(func(c Contender) bool { return c.Timeline != best.Timeline && c.Position >= best.Position })
	noTimeline := e.namesOf(Contender.lacksTimeline)
	switch candidate := e.Candidate(); {
	case noTimeline != "" && len(e.Nodes) > 1:
		return NodesMissing, "Patroni runs on " + noTimeline + ", but cannot read PostgreSQL's timeline through a local replication connection, " +
			"so the WAL positions cannot be compared"
	case diverged != "":
		return Diverged, fmt.Sprintf("%s is on the newest timeline, but is not ahead of %s, so each may have rows that the other lacks", best.Name, diverged)
	case candidate.Position != best.Position:
		return NoFailover, best.Name + " has the newest rows, but its tags forbid a promotion"
	default:
		return Settling, "all nodes have reported, and " + candidate.Name + " has the newest rows"
	}
}

func (e Election) namesOf(match func(Contender) bool) string {
	nodes := filter.Keep(e.Nodes, func(c Contender) bool { return match(c) })
	return format.Join(nodes, ", ", func(c Contender) string { return c.Name })
}

// Candidate returns the most advanced node that can be promoted, or the zero value.
func (e Election) Candidate() Contender {
	for _, c := range e.Nodes {
		if c.hasReported() && !c.NoFailover {
			return c
		}
	}
	return Contender{}
}

// Decisive returns the nodes whose positions must stop changing before a release. A delayed standby replays for as long
// as its delay, and is recognized by the tag that forbids its promotion. All its WAL came from another node, so it cannot
// overtake them, unless one has lost its data.
func (e Election) Decisive() []Contender {
	nodes := slices.Clone(e.Nodes)
	allHaveData := !slices.ContainsFunc(nodes, func(c Contender) bool { return c.State == noData })
	return slices.DeleteFunc(nodes, func(c Contender) bool { return allHaveData && c.NoFailover })
}

// IsBlocked reports whether the election stays held until a node or the operator does something.
func (e Election) IsBlocked() bool {
	return !slices.Contains([]ElectionState{Settling, Released, Elected}, e.State)
}

// SettleTime is long enough for every node to report again. The position of a node that still replays its WAL would change.
func (e Election) SettleTime() time.Duration { return 2*e.Cluster.Timeouts.LoopWait + time.Second }
