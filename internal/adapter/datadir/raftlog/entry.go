package raftlog

import (
	"bytes"
	"slices"
	"strings"
)

type entry struct {
	kind  uint64
	term  uint64
	index uint64
	data  []byte
}

const (
	entryNormal     = 0
	entryConfChange = 1
)

func parseEntry(b []byte) (e entry, err error) {
	err = fields(b, func(f field) {
		switch f.number {
		case 1:
			e.kind = f.value
		case 2:
			e.term = f.value
		case 3:
			e.index = f.value
		case 4:
			e.data = f.bytes
		}
	})
	return e, err
}

// ChangeKind is the type of a Change.
type ChangeKind uint64

// These are the types of membership changes. The first four are those of raftpb.
const (
	AddMember ChangeKind = iota
	RemoveMember
	UpdateMember
	AddLearner
	SetAttributes
)

// Change is an entry that changes the membership.
type Change struct {
	Index  uint64
	Kind   ChangeKind
	Member uint64
	JSON   []byte // the member, for all types but RemoveMember
	// Name and ClientURLs belong to a SetAttributes without JSON.
	Name       string
	ClientURLs []string
}

// maxPathOffset is how many bytes at the start of a request are searched for its path.
const maxPathOffset = 512

func parseChange(e entry) (Change, bool) {
	c := Change{}
	is := false
	switch e.kind {
	case entryConfChange:
		c, is = confChange(e.data)
	case entryNormal:
		c, is = attributes(e.data)
	}
	c.Index = e.index
	return c, is
}

// confChange parses a raftpb.ConfChange.
func confChange(b []byte) (c Change, is bool) {
	err := fields(b, func(f field) {
		switch f.number {
		case 2:
			c.Kind = ChangeKind(f.value)
		case 3:
			c.Member = f.value
		case 4:
			c.JSON = bytes.Clone(f.bytes)
		}
	})
	return c, err == nil && c.Kind <= AddLearner
}

const memberPath = "/0/members/"

// attributes parses the request by which a member publishes its name and client URLs.
// etcd 2.3 to 3.5 use an etcdserverpb.Request, alone or in field 2 of an
// InternalRaftRequest. Later versions use a ClusterMemberAttrSetRequest in an
// InternalRaftRequest.
func attributes(b []byte) (Change, bool) {
	if bytes.Contains(b[:min(len(b), maxPathOffset)], []byte(memberPath)) {
		if c, is := attributesV2(b); is {
			return c, true
		}
		return attributesV2(nestedMessage(b, 2))
	}
	const attrSet = 1301
	if !bytes.Contains(b, []byte{attrSet<<3&0x7f | 0x82, attrSet >> 4}) { // the tag of the field
		return Change{}, false
	}
	return attributesV3(nestedMessage(b, attrSet))
}

func nestedMessage(b []byte, number uint64) (found []byte) {
	_ = fields(b, func(f field) {
		if f.number == number {
			found = f.bytes
		}
	})
	return found
}

func attributesV2(b []byte) (c Change, is bool) {
	var method, path string
	err := fields(b, func(f field) {
		switch f.number {
		case 2:
			method = string(f.bytes)
		case 3:
			path = string(f.bytes)
		case 4:
			c.JSON = bytes.Clone(f.bytes)
		}
	})

	id, isPath := strings.CutPrefix(path, memberPath)
	id, isAttributes := strings.CutSuffix(id, "/attributes")
	c.Kind, c.Member = SetAttributes, parseID(id)
	return c, err == nil && method == "PUT" && isPath && isAttributes && c.Member != 0
}

func attributesV3(b []byte) (c Change, is bool) {
	c.Kind = SetAttributes
	inner := fields(nestedMessage(b, 2), func(f field) {
		switch f.number {
		case 1:
			c.Name = string(f.bytes)
		case 2:
			c.ClientURLs = append(c.ClientURLs, string(f.bytes))
		}
	})

	outer := fields(b, func(f field) {
		if f.number == 1 {
			c.Member = f.value
		}
	})

	return c, inner == nil && outer == nil && c.Member != 0
}

// Stored reports whether the cluster may have been used: the log has an entry that may have written a
// client's data, or a membership change other than the addition of the first member.
func (l *Log) Stored() bool { return l.mayHaveClientData }

// idleFields are the fields of an etcdserverpb.InternalRaftRequest that store nothing for a client.
var idleFields = []uint64{
	1, 100, // the ID and the header
	3, 7, 10, // range, compaction and alarm, which each health check sends
	1012, 1013, 1102, 1106, 1107, 1201, // a login, and questions about users and roles
	1300, 1301, 1302, // the cluster's version, a member's attributes, the state of a downgrade
}

// mayStoreClientData reports whether an entry is anything other than what an idle single-member cluster logs. An
// unknown request is assumed to store data.
func mayStoreClientData(e entry) bool {
	if e.kind != entryNormal {
		return e.index != 1
	}
	if r, is := parseV2Request(e); is {
		return !r.isFromMember() && r.method != "QGET" && r.method != "SYNC"
	}
	other := false
	err := fields(e.data, func(f field) { other = other || !slices.Contains(idleFields, f.number) })
	return other || err != nil
}
