package revbump

import (
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// These are the field numbers of InternalRaftRequest, the message that etcd 3 writes to its log for a client
// request (raft_internal.proto, rpc.proto).
const (
	requestV2         = 2 // a bare request of the v2 API has this field, too
	requestPut        = 4
	requestTxn        = 6
	requestCompaction = 7
	requestLeaseGrant = 8
	requestAlarm      = 10
	requestHeader     = 100
	requestOfCluster  = 1300 // and above: the version, the attributes of a member, a downgrade

	txnCompare, txnSuccess, txnFailure = 1, 2, 3
	opRange, opPut, opDelete, opTxn    = 1, 2, 3, 4
	compareCreated, compareModified    = 5, 6
	rangeRevision                      = 4
	compactionRevision                 = 1

	alarmRaise, alarmClear = 1, 2
)

// Alarm is an alarm of etcd.
type Alarm struct{ Member, Kind uint64 }

// The kinds of alarms.
const (
	NoSpace = 1
	Corrupt = 2
)

// String returns etcd's name for the kind of the alarm.
func (a Alarm) String() string {
	if a.Kind == NoSpace {
		return "NOSPACE"
	}
	return "CORRUPT"
}

// OnlyInDatabase reports whether a request changes only the database. Once the database contains such a request,
// etcd skips it when it replays the log. Other requests are replayed at each start, because they also change the v2
// store, which is held in memory.
func OnlyInDatabase(request []byte) bool {
	for f := range fields(request) {
		if f.number == requestV2 || f.number >= requestOfCluster {
			return false
		}
	}
	return true
}

// Shift is a jump of the revision of a database.
type Shift struct{ From, To int64 }

// Request rewrites a request so that it has the same outcome after the jump as it would have had without it.
//
// The requests that have not been applied to the database would have created the revisions after From, and will
// now create the revisions after To. So every revision above From that a request refers to is shifted by the same
// amount. This preserves the order of all revisions, and therefore the result of each comparison.
func (s Shift) Request(request []byte) []byte {
	if !OnlyInDatabase(request) {
		return request
	}
	return rewrite(request, func(f *field) {
		switch f.number {
		case requestTxn:
			f.bytes = s.txn(f.bytes, 0)
		case requestCompaction:
			f.bytes = s.revisions(f.bytes, compactionRevision)
		}
	})
}

// maxDepth limits the nesting of transactions in a forged log. It is the same limit that protobuf applies in etcd.
const maxDepth = protowire.DefaultRecursionLimit

func (s Shift) txn(txn []byte, depth int) []byte {
	return rewrite(txn, func(f *field) {
		switch f.number {
		case txnCompare:
			f.bytes = s.revisions(f.bytes, compareCreated, compareModified)
		case txnSuccess, txnFailure:
			f.bytes = s.operation(f.bytes, depth)
		}
	})
}

func (s Shift) operation(op []byte, depth int) []byte {
	return rewrite(op, func(f *field) {
		switch {
		case f.number == opRange: // a compacted or future revision makes the transaction fail
			f.bytes = s.revisions(f.bytes, rangeRevision)
		case f.number == opTxn && depth < maxDepth:
			f.bytes = s.txn(f.bytes, depth+1)
		}
	})
}

// revisions shifts the revisions in the given fields of a message.
func (s Shift) revisions(message []byte, numbers ...protowire.Number) []byte {
	return rewrite(message, func(f *field) {
		if r := int64(f.value); r > s.From && slices.Contains(numbers, f.number) {
			f.value = uint64(r + min(s.To-s.From, math.MaxInt64-r))
		}
	})
}

// State is what Requests needs to know about the database, and about the log entries that have not been applied to
// it.
type State struct {
	// Key is the key that Requests writes. Values are its earlier values, the newest last.
	Key    string
	Values [][]byte
	// Alarms are the raised alarms.
	Alarms []Alarm
}

// Update updates the state with a request that has not been applied to the database.
func (s *State) Update(request []byte) {
	if !OnlyInDatabase(request) {
		return
	}

	for f := range fields(request) {
		switch f.number {
		case requestPut:
			s.applyPut(f.bytes)
		case requestTxn:
			for op := range fields(f.bytes) {
				if op.number == txnSuccess {
					s.applyPut(get(op.bytes, opPut).bytes)
				}
			}
		case requestAlarm:
			s.applyAlarm(get(f.bytes, 1).value, Alarm{get(f.bytes, 2).value, get(f.bytes, 3).value})
		}
	}
}

// maxValues limits the number of values that are kept, because any client can write the key.
const maxValues = 8

func (s *State) applyPut(put []byte) {
	if string(get(put, 1).bytes) == s.Key {
		s.Values = append(s.Values[max(0, len(s.Values)+1-maxValues):], slices.Clone(get(put, 2).bytes))
	}
}

func (s *State) applyAlarm(action uint64, a Alarm) {
	isKnownKind := a.Kind == NoSpace || a.Kind == Corrupt
	switch {
	case action == alarmRaise && isKnownKind && !slices.Contains(s.Alarms, a):
		s.Alarms = append(s.Alarms, a)
	case action == alarmClear:
		s.Alarms = slices.DeleteFunc(s.Alarms, func(raised Alarm) bool { return raised == a })
	}
}

// FinalChanges describes the final changes that a member applies after it has replayed its log, and before it serves
// clients.
type FinalChanges struct {
	Value   string   // the new value of State.Key
	Delete  []string // other keys to delete
	Edits   []Edit   // further changes of keys
	Compact int64    // the revision to compact to, or 0 for no compaction
	Alarms  []Alarm  // the alarms that should be active afterwards
}

// Requests returns the log entries that make these changes. etcd would drop them while an alarm is active, so all
// alarms are cleared first. A database that exceeds its quota still accepts the write: etcd only raises the alarm.
func (s *State) Requests(c FinalChanges) (list [][]byte) {
	for _, a := range s.Alarms {
		list = append(list, a.request(alarmClear))
	}

	if c.Compact != 0 {
		list = append(list, request(requestCompaction, varintField(compactionRevision, uint64(c.Compact))))
	}

	txn := Edit{Key: s.Key, Value: c.Value}.operation()
	for _, key := range c.Delete {
		txn = append(txn, Edit{Key: key, Delete: true}.operation()...)
	}

	for _, e := range c.Edits {
		if e.Lease != 0 { // if the lease exists already, only this request fails
			list = append(list, request(requestLeaseGrant, slices.Concat(varintField(1, leaseTTL), varintField(2, e.Lease))))
		}
		txn = append(txn, e.operation()...)
	}

	list = append(list, request(requestTxn, txn))
	for _, kind := range []uint64{NoSpace, Corrupt} { // before 3.6, only the kind that was raised last is enforced
		for _, a := range c.Alarms {
			if a.Kind == kind {
				list = append(list, a.request(alarmRaise))
			}
		}
	}

	return list
}

func (a Alarm) request(action uint64) []byte {
	return request(requestAlarm, slices.Concat(varintField(1, action), varintField(2, a.Member), varintField(3, a.Kind)))
}

// request wraps a body in a request from the user root, who exists in every cluster that has authentication
// enabled. The auth revision is the highest possible, so that etcd never considers it outdated.
func request(kind protowire.Number, body []byte) []byte {
	header := slices.Concat(varintField(1, 1), bytesField(2, []byte("root")), varintField(3, math.MaxUint64))
	return slices.Concat(bytesField(kind, body), bytesField(requestHeader, header))
}

// Edits are changes to restored or recovered data. etcd applies them with the recovery marker, in one transaction, before
// it serves clients.
type Edits struct {
	Keys []Edit
	// DropCorrupt and DropNoSpace clear the alarms of that kind which the old data has.
	DropCorrupt, DropNoSpace bool
	// Auth, if not nil, replaces the users and roles in a restore.
	Auth *Auth
}

// Edit writes a key, or deletes it.
type Edit struct {
	Key, Value string
	Delete     bool
	Lease      uint64 // if not 0, the key gets a lease with this ID and leaseTTL
}

const leaseTTL = 5 // seconds

// Drops reports whether an alarm of the old data is to be cleared.
func (e Edits) Drops(a Alarm) bool {
	return (a.Kind == Corrupt && e.DropCorrupt) || (a.Kind == NoSpace && e.DropNoSpace)
}

// operation returns the edit as a field of a transaction.
func (e Edit) operation() []byte {
	key := bytesField(1, []byte(e.Key))
	if e.Delete {
		return bytesField(txnSuccess, bytesField(opDelete, key))
	}
	return bytesField(txnSuccess, bytesField(opPut, slices.Concat(key, bytesField(2, []byte(e.Value)), varintField(3, e.Lease))))
}

// Editor chooses the edits of a recovery, which depend on the keys in the member's data.
type Editor interface {
	// Observe is called for each revision in the database, oldest first, and then for each write that the entries which the
	// database lacks may make. Key and value are valid only during the call.
	Observe(key, value []byte, deleted bool)
	Edits() []Edit
}

// ShowKeys passes all revisions in the database to an editor.
func (d Database) ShowKeys(to Editor) {
	keys := d.keys.Cursor()
	for revision, kv := keys.First(); revision != nil; revision, kv = keys.Next() {
		to.Observe(get(kv, 1).bytes, get(kv, 5).bytes, len(revision) > revisionSize)
	}
}

// ShowPuts passes every put in a request to an editor. The outcome of a transaction is unknown until etcd applies it, so
// both branches count, and deletions do not: the editor sees every key that may exist afterwards.
func ShowPuts(request []byte, to Editor) {
	if OnlyInDatabase(request) {
		showPuts(get(request, requestPut).bytes, get(request, requestTxn).bytes, to, 0)
	}
}

func showPuts(put, txn []byte, to Editor, depth int) {
	if put != nil {
		to.Observe(get(put, 1).bytes, get(put, 2).bytes, false)
	}
	for op := range fields(txn) {
		if op.number != txnCompare && depth < maxDepth {
			showPuts(get(op.bytes, opPut).bytes, get(op.bytes, opTxn).bytes, to, depth+1)
		}
	}
}
