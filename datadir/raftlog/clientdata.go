package raftlog

import "slices"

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
