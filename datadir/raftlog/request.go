package raftlog

import (
	"math"
	"slices"
)

// These functions encode the InternalRaftRequest (raft_internal.proto) that etcd 3 writes to its log for a
// client request.

// CreateKey returns the request that writes a key if the cluster does not have it.
func CreateKey(key, value string) []byte {
	absent := slices.Concat(text(3, []byte(key)), number(4, 0)) // its version is 0
	put := slices.Concat(text(1, []byte(key)), text(2, []byte(value)))
	return request(6, slices.Concat(text(1, absent), text(2, text(2, put))))
}

// RaiseCorrupt returns the request that raises the alarm CORRUPT for a member.
func RaiseCorrupt(member uint64) []byte {
	return request(10, slices.Concat(number(1, 1), number(2, member), number(3, 2)))
}

// request encodes a request by the user root, who exists in every cluster that has authentication enabled.
// Its auth revision is the highest possible, so that etcd never rejects it as outdated.
func request(kind uint64, body []byte) []byte {
	header := slices.Concat(number(1, 1), text(2, []byte("root")), number(3, math.MaxUint64))
	return slices.Concat(text(kind, body), text(100, header))
}
