package revbump

import (
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// These are fields of the request that etcd 3 puts into its log for a client: an
// InternalRaftRequest (raft_internal.proto, rpc.proto).
const (
	requestV2         = 2 // a bare request of the v2 API has this field, too
	requestPut        = 4
	requestTxn        = 6
	requestCompaction = 7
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

// OnlyInDatabase reports whether a request changes nothing but the database. Once that has
// it, etcd skips it at each start. The others rebuild the v2 store.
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

// Request returns a request that has the same outcome after the jump as this one had before.
//
// The requests that the database lacks make the revisions after From, and will now make those
// after To. So each such revision that a request names moves by as much. That keeps the order
// of all revisions, and with it the result of each comparison.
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

// maxDepth bounds the nesting of transactions in a forged log, as protobuf does for etcd.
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
		case f.number == opRange: // a revision that is compacted or still to come fails the transaction
			f.bytes = s.revisions(f.bytes, rangeRevision)
		case f.number == opTxn && depth < maxDepth:
			f.bytes = s.txn(f.bytes, depth+1)
		}
	})
}

// revisions moves these fields of a message.
func (s Shift) revisions(message []byte, numbers ...protowire.Number) []byte {
	return rewrite(message, func(f *field) {
		if r := int64(f.value); r > s.From && slices.Contains(numbers, f.number) {
			f.value = uint64(r + min(s.To-s.From, math.MaxInt64-r))
		}
	})
}

// State is what the closing requests have to know of a database and of the requests after it.
type State struct {
	// Key is the key to write, and Values are those that it has had, the newest last.
	Key    string
	Values [][]byte
	// Alarms are the raised alarms.
	Alarms []Alarm
}

// Note follows a request that the database lacks.
func (s *State) Note(request []byte) {
	if !OnlyInDatabase(request) {
		return
	}
	for f := range fields(request) {
		switch f.number {
		case requestPut:
			s.notePut(f.bytes)
		case requestTxn:
			for op := range fields(f.bytes) {
				if op.number == txnSuccess {
					s.notePut(get(op.bytes, opPut).bytes)
				}
			}
		case requestAlarm:
			s.noteAlarm(get(f.bytes, 1).value, Alarm{get(f.bytes, 2).value, get(f.bytes, 3).value})
		}
	}
}

// maxValues bounds the values that are kept. Any client can write the key.
const maxValues = 8

func (s *State) notePut(put []byte) {
	if string(get(put, 1).bytes) == s.Key {
		s.Values = append(s.Values[max(0, len(s.Values)+1-maxValues):], slices.Clone(get(put, 2).bytes))
	}
}

func (s *State) noteAlarm(action uint64, a Alarm) {
	switch {
	case action == alarmRaise && (a.Kind == NoSpace || a.Kind == Corrupt) && !slices.Contains(s.Alarms, a):
		s.Alarms = append(s.Alarms, a)
	case action == alarmClear:
		s.Alarms = slices.DeleteFunc(s.Alarms, func(raised Alarm) bool { return raised == a })
	}
}

// Closing is what a member does after its whole log, and before it serves.
type Closing struct {
	Value   string   // of the key
	Delete  []string // other keys
	Compact int64    // the revision, 0 for none
	Alarms  []Alarm  // those to have in the end
}

// Requests returns the requests for that. Under an alarm etcd would drop them, so all alarms are
// cleared first. A database that is over its quota does take the write: etcd only raises the alarm.
func (s *State) Requests(c Closing) (list [][]byte) {
	for _, a := range s.Alarms {
		list = append(list, a.request(alarmClear))
	}
	if c.Compact != 0 {
		list = append(list, request(requestCompaction, number(compactionRevision, uint64(c.Compact))))
	}
	txn := text(txnSuccess, text(opPut, slices.Concat(text(1, []byte(s.Key)), text(2, []byte(c.Value)))))
	for _, key := range c.Delete {
		txn = append(txn, text(txnSuccess, text(opDelete, text(1, []byte(key))))...)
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
	return request(requestAlarm, slices.Concat(number(1, action), number(2, a.Member), number(3, a.Kind)))
}

// request returns a request of the user root, whom each cluster with auth has. The revision of
// auth is the latest one.
func request(kind protowire.Number, body []byte) []byte {
	header := slices.Concat(number(1, 1), text(2, []byte("root")), number(3, math.MaxUint64))
	return slices.Concat(text(kind, body), text(requestHeader, header))
}
