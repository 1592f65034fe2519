package raftlog

import (
	"math"
	"slices"
)

// These functions encode the InternalRaftRequest (raft_internal.proto) that etcd 3 writes to its log for a
// client request.

// CreateKey returns the request that writes a key if the cluster does not have it.
func CreateKey(key, value string) []byte {
	absent := slices.Concat(bytesField(3, []byte(key)), varintField(4, 0)) // its version is 0
	put := slices.Concat(bytesField(1, []byte(key)), bytesField(2, []byte(value)))
	return request(6, slices.Concat(bytesField(1, absent), bytesField(2, bytesField(2, put))))
}

// RaiseCorrupt returns the request that raises the alarm CORRUPT for a member.
func RaiseCorrupt(member uint64) []byte {
	return request(10, slices.Concat(varintField(1, 1), varintField(2, member), varintField(3, 2)))
}

// request encodes a request by the user root, who exists in every cluster that has authentication enabled.
// Its auth revision is the highest possible, so that etcd never rejects it as outdated.
func request(kind uint64, body []byte) []byte {
	header := slices.Concat(varintField(1, 1), bytesField(2, []byte("root")), varintField(3, math.MaxUint64))
	return slices.Concat(bytesField(kind, body), bytesField(100, header))
}
