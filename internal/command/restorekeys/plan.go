package restorekeys

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/sttts/elastic-etcd/internal/etcd/kubernetes"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

type keys = keyhistory.Keys

// The actions of a Change.
const (
	create = "create"
	update = "update"
	remove = "delete"
	skip   = "skip"
)

// The reasons to skip a key, besides those of keyhistory.ReasonToSkip.
const (
	exists   = "exists"
	newer    = "newer"
	changed  = "changed"
	tooLarge = "too-large"
)

// Change says what happens to a key that differs from its former state.
type Change struct {
	Text   string `json:"key,omitempty"`
	Binary []byte `json:"key_base64,omitempty"` // instead of Text, if the key is not UTF-8
	Action string `json:"action"`
	Reason string `json:"reason,omitempty"` // to skip it
	Note   string `json:"text,omitempty"`
	// DeletedAgain means that the object was written, and that Kubernetes has not kept it.
	DeletedAgain bool `json:"deleted_again,omitempty"`
	// The values are set only on request, because they may be secrets.
	Current  *Value `json:"current,omitempty"`
	Restored *Value `json:"restored,omitempty"`

	rank       int // in the order of the writes
	key, value []byte
	revision   int64 // which the key must still have when it is written; 0 if it must not exist
	isWatched  bool  // it puts an object of a kube-apiserver
	writtenAt  int64 // a revision at which it had been written
}

// comparison has the facts from which the changes follow.
type comparison struct {
	// past and now may have more keys than are selected, by which Patroni is recognized.
	past, now  keys
	verdicts   map[string]kubernetes.Verdict
	isSelected func(key string) bool
	// isTouched reports whether another client has written a key since the restore that is continued or undone.
	isTouched                         func(key string) bool
	deletes, onlyMissing, showsValues bool
}

// plan returns the changes, sorted by key.
func (c comparison) plan() []*Change {
	names := slices.AppendSeq(slices.Collect(maps.Keys(c.past)), maps.Keys(c.now))
	slices.Sort(names)
	patroniThen := patroniIn(c.past)
	patroniNow := patroniIn(c.now)
	changes := []*Change{}
	for _, key := range slices.Compact(names) {
		if !c.isSelected(key) || strings.HasPrefix(key, journalPrefix) {
			continue
		}
		past, now := c.past[key], c.now[key]
		change := &Change{Text: key, key: []byte(key), value: past.GetValue(), revision: now.GetModRevision()}
		if !utf8.ValidString(key) {
			change.Text = ""
			change.Binary = change.key
		}
		isPatroniState := patroniThen.Owns(key) || patroniNow.Owns(key)
		if isPatroniState && patroni.IsConfig(key) && past != nil {
			change.value, change.Note = patroniNow.RevertedConfig(key, past.Value)
			isPatroniState = false
		}
		if isSame := past != nil && now != nil && bytes.Equal(change.value, now.Value); isSame {
			continue
		}
		change.Reason = cmp.Or(keyhistory.ReasonToSkip(key, isPatroniState, past, now), c.reasonToSkip(key), c.verdicts[key].Reason)
		change.Note = cmp.Or(change.Note, c.verdicts[key].Note)
		switch {
		case change.Reason != "":
			change.Action = skip
		case past == nil:
			change.Action = remove
		case now == nil:
			change.Action = create
		default:
			change.Action = update
		}
		if c.showsValues && change.Action != skip {
			change.Current = valueIf(now != nil, now.GetValue())
			change.Restored = valueIf(past != nil, change.value)
		}
		changes = append(changes, change)
	}

	rankObjects(changes)
	return changes
}

func (c comparison) reasonToSkip(key string) string {
	switch {
	case c.onlyMissing && c.now[key] != nil:
		return exists
	case c.past[key] == nil && !c.deletes:
		return newer
	case c.isTouched(key):
		return changed
	}
	return ""
}

func patroniIn(all keys) *patroni.Data {
	data := &patroni.Data{}
	for _, kv := range all {
		data.Observe(kv.Key, kv.Value, false)
	}
	return data
}

// writes returns the changes that are not skipped, in the order in which they are written.
func writes(changes []*Change) []*Change {
	todo := filter.Drop(changes, func(c *Change) bool { return c.Action == skip })
	slices.SortStableFunc(todo, func(a, b *Change) int { return a.rank - b.rank })
	return todo
}

// sizeOf estimates the bytes of a transaction. A key appears in its comparison, in both branches, and in the journal.
func sizeOf(changes ...*Change) (size int64) {
	for _, c := range changes {
		size += int64(5*len(c.key) + len(c.value) + 100)
	}
	return size
}

// limits are those of one transaction.
type limits struct {
	keys  int
	bytes int64
}

// defaultLimits fit etcd's defaults for --max-txn-ops, of which the journal takes one, and for --max-request-bytes.
var defaultLimits = limits{keys: 127, bytes: 1_500_000}

// first returns the changes of the next transaction, at least one.
func (l limits) first(changes []*Change) []*Change {
	var size int64
	for i, c := range changes {
		size += sizeOf(c)
		if isFull := i >= l.keys || size > l.bytes; isFull && i > 0 {
			return changes[:i]
		}
	}
	return changes
}

func (l limits) transactions(changes []*Change) (n int) {
	for ; len(changes) > 0; n++ {
		changes = changes[len(l.first(changes)):]
	}
	return n
}

// checkQuota refuses writes that could raise the alarm NOSPACE, which would stop the writes of all clients. It does not count on
// free pages, because they may be too scattered for a value.
func checkQuota(c joiner.Cluster, changes []*Change) error {
	const pageSize = 4096
	var needed int64
	for _, change := range changes {
		size := sizeOf(change)
		needed += size + min(size, pageSize) // the rest of its last page may stay empty
	}

	for _, m := range c.Members {
		switch db := m.Details; {
		case slices.Contains(slices.Concat(c.Alarms, m.Alarms), "NOSPACE"):
			return advice.Errorf("cluster %s has the alarm NOSPACE: to save the old keys, free space and clear it, "+
				"run: `elastic-etcd snapshot save && elastic-etcd maintain --nospace`", c.ID)
		case db.DBQuota > 0 && db.DBSize+needed > db.DBQuota:
			return fmt.Errorf("the keys need up to %s, and the database of member %q already has %s (%s in use) of its quota of %s: "+
				"restore fewer keys, defragment, or raise etcd's --quota-backend-bytes, which elastic-etcd config set does in a cluster with a secret",
				format.Bytes(needed), m.Name, format.Bytes(db.DBSize), format.Bytes(db.DBInUse), format.Bytes(db.DBQuota))
		}
	}

	return nil
}
