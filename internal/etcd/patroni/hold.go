package patroni

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Patroni trusts the names in its keys, and compares a node only with the WAL position in etcd ("optime") and with the nodes
// that answer. With old data it can therefore promote a stale node, and pg_rewind then erases the newer rows on the others.
//
// So a restore or a recovery holds the election. It deletes the keys that name nodes, and sets optime beyond any real
// position. Every standby then considers itself too far behind, but starts and reports its position. A primary that still
// runs takes the leader key regardless, and so does the candidate of "patronictl failover". Otherwise Election releases the hold.
//
// A pause would not do: a paused Patroni does not start PostgreSQL, so the race would only be postponed.

// heldOptime is a WAL position that no database reaches.
const heldOptime = 1 << 62

// markerField is the field of the key "status" that has the marker. Patroni ignores it, and drops it when a leader writes its
// position. So the marker exists exactly as long as optime is ours, and one compare-and-swap covers both.
const markerField = "elastic_etcd"

// marker is stored with a hold, and has what ElectionIn needs to know about the old data to release it: above all, the
// nodes to wait for.
type marker struct {
	Nodes []string `json:"nodes"`
	// Listed is false if no node was registered in the old data, so Nodes may lack any of them.
	Listed bool `json:"listed"`
	// MaxLag is maximum_lag_on_failover. It is needed while there is no key "config", and the nodes use their own copy.
	MaxLag int64 `json:"max_lag"`
}

func markerIn(status []byte) (m marker, found bool) {
	err := json.Unmarshal(object(status)[markerField], &m)
	return m, err == nil
}

func (m *marker) add(names ...string) {
	for _, name := range names {
		isKnown := slices.ContainsFunc(m.Nodes, func(node string) bool { return refersTo(name, node) })
		if !isKnown && name != "" && name != "*" {
			m.Nodes = append(m.Nodes, name)
		}
	}
}

// statusWith returns the key "status" with another optime and marker. It keeps the fields about replication slots.
func statusWith(status []byte, optime int64, m *marker) []byte {
	fields := object(status)
	fields["optime"] = strconv.AppendInt(nil, optime, 10)
	delete(fields, markerField)
	if m != nil {
		fields[markerField], _ = json.Marshal(m) // cannot fail
	}
	value, _ := json.Marshal(fields) // all fields are valid JSON
	return value
}

// Hold is what a restore or a recovery changes in the keys of one cluster.
type Hold struct {
	Dir   string
	Edits []revbump.Edit
	// Warning describes what the cluster loses with its newer dynamic configuration. It may be empty.
	Warning string
	// Mismatch is set if the newer data belongs to another database.
	Mismatch advice.Warning
	// HasOneNode means that all the data agrees on one database with a single node, so there is no stale node to promote.
	HasOneNode bool
	// RetryTimeout is how long a primary retries a write before failsafe_mode takes over. It is zero without that mode.
	RetryTimeout time.Duration
}

// Holds returns the changes that hold the election of each cluster in the data that etcd is about to serve. The
// parameter replaced is the data that the restore or the recovery discards. It may name further nodes, and clusters
// that were set up later.
func Holds(data *Data, replaced ...*Data) (holds []Hold) {
	versions := map[string][]*stored{}
	all := append([]*Data{data}, replaced...)
	slices.SortStableFunc(all, func(a, b *Data) int { return cmp.Compare(a.Revision, b.Revision) }) // this host may have been down for long
	for _, d := range all {
		for dir, s := range d.dirs {
			if s.isPatroni() {
				versions[dir] = append(versions[dir], s)
			}
		}
	}

	for _, dir := range slices.Sorted(maps.Keys(versions)) {
		h := holdOf(dir, data.in(dir), versions[dir])
		h.HasOneNode = !slices.ContainsFunc(all, func(d *Data) bool { return !agreeOnOneNode(data.in(dir), d.in(dir)) })
		holds = append(holds, h)
	}

	return holds
}

func agreeOnOneNode(a, b *stored) bool {
	isSameCluster := a.systemID() == b.systemID() && isStandby(a.keys["config"]) == isStandby(b.keys["config"])
	return isSameCluster && a.onlyNode() != "" && a.onlyNode() == b.onlyNode()
}

func holdOf(dir string, s *stored, versions []*stored) Hold {
	h := Hold{Dir: dir}
	for _, version := range versions { // a running primary has the settings that it has read last, not those of the snapshot
		h.RetryTimeout = max(h.RetryTimeout, failsafeRetryTimeout(version.keys["config"]))
	}

	for _, name := range slices.Sorted(maps.Keys(s.keys)) {
		if strings.HasPrefix(name, "members/") || slices.Contains([]string{"failover", "failsafe", "leader", "sync"}, name) {
			h.Edits = append(h.Edits, revbump.Edit{Key: dir + "/" + name, Delete: true})
		}
	}

	h.put("status", statusWith(s.keys["status"], heldOptime, markerOf(versions)))
	if s.keys[legacyOptime] != nil {
		h.put(legacyOptime, strconv.AppendInt(nil, heldOptime, 10))
	}

	h.compareConfigs(s, versions[len(versions)-1])
	h.compareSystemIDs(s.systemID(), versions[len(versions)-1].systemID())
	return h
}

// compareSystemIDs only warns, because either ID may be right: the restore may be meant to undo an accidental initdb.
func (h *Hold) compareSystemIDs(restored, newest uint64) {
	if restored == 0 || newest == 0 || restored == newest {
		return
	}
	h.Mismatch.Text = fmt.Sprintf("its system ID goes back from %d to %d, as to before a pg_upgrade, "+
		"so each node with the newer database stops PostgreSQL and exits", newest, restored)
	h.Mismatch.Hint = advice.Of("to keep the newer database, run this once etcd serves, "+
		"and then start Patroni again: `etcdctl put %s %d`", advice.Shell(shellWord(h.Dir+"/initialize")), newest)
}

func (h *Hold) put(name string, value []byte) {
	h.Edits = append(h.Edits, revbump.Edit{Key: h.Dir + "/" + name, Value: string(value)})
}

func markerOf(versions []*stored) *marker {
	m := &marker{Nodes: []string{}}
	for _, s := range versions {
		earlier, wasHeld := markerIn(s.keys["status"]) // the snapshot may have been taken during a hold
		m.add(slices.Sorted(maps.Keys(s.registered))...)
		m.add(earlier.Nodes...)
		m.Listed = m.Listed || earlier.Listed || (!wasHeld && len(s.registered) > 0)
		m.MaxLag = maxLag(s.keys["config"])
	}
	for _, s := range versions {
		m.add(s.mentioned()...)
	}
	return m
}

// compareConfigs lets the dynamic configuration go back in time, unless that changes whether this is a standby cluster. A
// promoted cluster would be rewound to its former source, and a demoted one would become a second primary.
func (h *Hold) compareConfigs(restored, newest *stored) {
	old := restored.keys["config"]
	last := newest.keys["config"]
	isSameDatabase := bytes.Equal(restored.keys["initialize"], newest.keys["initialize"])
	hasNewer := newest != restored && isSameDatabase && old != nil && last != nil
	changed := changedSettings(old, last)
	switch {
	case hasNewer && isStandby(old) != isStandby(last):
		h.put("config", last)
		h.Warning = "standby_cluster was set or removed after the snapshot, so it keeps the newer dynamic configuration"
	case hasNewer && len(changed) > 0:
		h.Warning = "these settings lose their newer values: " + strings.Join(changed, ", ")
	case !hasNewer && isStandby(old):
		h.Warning = "it is a standby cluster in this data. If you have promoted it since, it would follow its former source and lose rows: " +
			"then stop Patroni on all its nodes before etcd starts, and remove standby_cluster with patronictl edit-config"
	}
}

func changedSettings(a, b []byte) []string {
	before, after := object(a), object(b)
	names := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return bytes.Equal(before[name], after[name]) })
}

// isStandby follows is_standby_cluster in Patroni's global_config.py.
func isStandby(config []byte) bool {
	source := object(object(config)["standby_cluster"])
	return isSet(source["host"]) || isSet(source["port"]) || isSet(source["restore_command"])
}

// isSet reports whether Python considers a JSON value true.
func isSet(value json.RawMessage) bool {
	return !slices.Contains([]string{"", "null", "false", "0", `""`}, string(value))
}

// maxLag returns maximum_lag_on_failover, in bytes.
func maxLag(config []byte) int64 {
	lag, isNumber := number(object(config)["maximum_lag_on_failover"])
	if !isNumber {
		return 1 << 20
	}
	return lag
}

// number parses a JSON number, which may be quoted. It limits the result so that the sum of two stays below heldOptime.
func number(value json.RawMessage) (n int64, ok bool) {
	const limit = heldOptime / 4
	f, err := strconv.ParseFloat(strings.Trim(string(value), `" `), 64)
	return int64(max(-limit, min(f, limit))), err == nil
}

// String lists the writes. It omits the dynamic configuration, which may contain passwords.
func (h Hold) String() string {
	return format.Join(h.Edits, "; ", func(e revbump.Edit) string {
		switch {
		case e.Delete:
			return "delete " + e.Key
		case e.Key == h.Dir+"/config":
			return "put " + e.Key
		}
		return fmt.Sprintf("put %s %.500s", e.Key, e.Value)
	})
}
