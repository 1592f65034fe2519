package patroni

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Data is what a database of etcd says about Patroni. The zero value is empty.
type Data struct {
	Revision int64 // of the last change of these keys; needed only to compare two databases
	dirs     map[string]*stored
}

// stored is a directory whose keys are named like Patroni's. It may still belong to another application.
type stored struct {
	keys map[string][]byte // by their names within the directory
	// registered includes the nodes whose keys have expired since the last compaction. A node that was down when the
	// snapshot was taken may have become the primary later.
	registered map[string]bool
}

// legacyOptime is where Patroni before 2.1 keeps the position of the primary.
const legacyOptime = "optime/leader"

// splitKey splits a key into the directory of a cluster and the name within it.
func splitKey(key string) (dir, name string, ok bool) {
	parent, name := path.Split(key)
	switch {
	case strings.HasSuffix(parent, "/members/"):
		name = "members/" + name
	case strings.HasSuffix(key, "/"+legacyOptime):
		name = legacyOptime
	case !slices.Contains([]string{"config", "failover", "failsafe", "history", "initialize", "leader", "status", "sync"}, name):
		return "", "", false
	}
	dir = strings.TrimSuffix(key, "/"+name)
	return dir, name, strings.HasPrefix(dir, "/") && len(dir) <= maxDir
}

// MayOwn reports whether a key is named like one of Patroni's.
func MayOwn(key []byte) bool {
	_, _, ok := splitKey(string(key))
	return ok
}

// Observe adds a revision of a key. It must be called in the order of the revisions.
func (d *Data) Observe(key, value []byte, deleted bool) {
	dir, name, ok := splitKey(string(key))
	if !ok {
		return
	}

	s := d.in(dir)
	if d.dirs == nil {
		d.dirs = map[string]*stored{}
	}

	d.dirs[dir] = s
	if node, isNode := strings.CutPrefix(name, "members/"); isNode {
		s.registered[node] = true
	}

	if deleted {
		delete(s.keys, name)
	} else {
		s.keys[name] = bytes.Clone(value)
	}
}

func (d *Data) in(dir string) *stored {
	if s := d.dirs[dir]; s != nil {
		return s
	}
	return &stored{keys: map[string][]byte{}, registered: map[string]bool{}}
}

// systemID returns PostgreSQL's system identifier, or 0. Its upper half is the time of initdb, which distinguishes it from
// a counter or a time in nanoseconds.
func (s *stored) systemID() uint64 {
	const year2000 = 946684800
	id, err := strconv.ParseUint(string(s.keys["initialize"]), 10, 64)
	if err != nil || id>>32 < year2000 {
		return 0
	}
	return id
}

// isRegistration reports whether a value has all that Patroni always writes about a node (touch_member in ha.py).
func isRegistration(value []byte) bool {
	fields := object(value)
	isPostgres := bytes.HasPrefix(fields["conn_url"], []byte(`"postgres`))
	return isPostgres && fields["api_url"] != nil && fields["state"] != nil && fields["role"] != nil
}

// isPatroni judges by the values, because other applications have keys such as "leader" and "config" too.
func (s *stored) isPatroni() bool {
	for name := range s.registered {
		if isRegistration(s.keys["members/"+name]) {
			return true
		}
	}
	initialized := wasInitialized("", map[string][]byte{"/initialize": s.keys["initialize"], "/config": s.keys["config"]})
	return initialized && (s.systemID() != 0 || object(s.keys["status"])["optime"] != nil)
}

// mentioned returns the nodes that keys other than their own refer to. Some are in lower case, or in the form of slotName.
func (s *stored) mentioned() []string {
	var sync struct {
		Leader   string
		Standbys string `json:"sync_standby"`
	}
	var slots []string
	_ = json.Unmarshal(s.keys["sync"], &sync) // Patroni ignores a value that it cannot read, too
	_ = json.Unmarshal(object(s.keys["status"])["retain_slots"], &slots)
	var names []string
	// Once failsafe_mode is off, Patroni neither updates nor deletes the key, so it may name nodes that were retired long ago.
	if config := s.keys["config"]; config == nil || isTrue(strings.Trim(string(object(config)["failsafe_mode"]), `" `)) {
		names = slices.Sorted(maps.Keys(object(s.keys["failsafe"])))
	}

	names = append(names, string(s.keys["leader"]), sync.Leader)
	if promotions := parseHistory(s.keys["history"]); len(promotions) > 0 {
		names = append(names, promotions[len(promotions)-1].Node)
	}

	return slices.Concat(names, strings.Split(sync.Standbys, ","), slots)
}

// onlyNode returns the name of the only registered node. It returns "" if any key suggests that there has been another.
func (s *stored) onlyNode() string {
	registered := slices.Collect(maps.Keys(s.registered))
	if _, isHeld := markerIn(s.keys["status"]); isHeld || len(registered) != 1 {
		return ""
	}

	var failover struct{ Leader, Member string }
	_ = json.Unmarshal(s.keys["failover"], &failover) // as in mentioned
	all := marker{Nodes: registered}
	all.add(failover.Leader, failover.Member)
	all.add(slices.AppendSeq(s.mentioned(), maps.Keys(object(s.keys["failsafe"])))...)
	for _, promotion := range parseHistory(s.keys["history"]) {
		all.add(promotion.Node)
	}

	if len(all.Nodes) > 1 {
		return ""
	}

	return registered[0]
}

// slotName follows slot_name_from_member_name in Patroni's dcs/__init__.py.
func slotName(node string) string {
	var b strings.Builder
	for _, c := range strings.ToLower(node) {
		switch {
		case strings.ContainsRune("-._", c):
			b.WriteByte('_')
		case 'a' <= c && c <= 'z', '0' <= c && c <= '9':
			b.WriteRune(c)
		default:
			fmt.Fprintf(&b, "u%04d", c)
		}
	}
	return fmt.Sprintf("%.63s", b.String())
}

// refersTo reports whether a name from mentioned stands for a node.
func refersTo(name, node string) bool {
	return name == node || name == strings.ToLower(node) || name == slotName(node)
}

// object returns the fields of a JSON object. Any other value has none.
func object(value []byte) map[string]json.RawMessage {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(value, &fields); err != nil || fields == nil {
		return map[string]json.RawMessage{}
	}
	return fields
}
