package joiner

import (
	"cmp"
	"crypto/sha1"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// ID is the ID of a member or a cluster. As in etcd, its text form is lower-case hex
// without padding.
type ID uint64

// ParseID parses the text form of an ID.
func ParseID(s string) (ID, error) {
	n, err := strconv.ParseUint(s, 16, 64)
	if err != nil {
		return 0, fmt.Errorf("member or cluster ID %q is not a hex number of 64 bits", s)
	}
	return ID(n), nil
}

func (id ID) String() string { return strconv.FormatUint(uint64(id), 16) }

// MarshalText returns the hex form. JSON numbers above 2^53 would lose bits.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText parses the hex form.
func (id *ID) UnmarshalText(text []byte) (err error) {
	*id, err = ParseID(string(text))
	return err
}

// FounderID returns the member ID that etcd assigns to an initial member: the first eight bytes
// of the SHA-1 of its sorted peer URLs and the cluster token
// (server/etcdserver/api/membership/member.go, computeMemberID).
func FounderID(peerURLs []string, token string) ID {
	sum := sha1.Sum([]byte(strings.Join(sorted(peerURLs), "") + token))
	return ID(binary.BigEndian.Uint64(sum[:8]))
}

// FoundingID returns the cluster ID that etcd derives from the member IDs of the
// initial members (membership/cluster.go, genID).
func FoundingID(members []ID) ID {
	var b []byte
	for _, id := range sorted(members) {
		b = binary.BigEndian.AppendUint64(b, uint64(id))
	}
	sum := sha1.Sum(b)
	return ID(binary.BigEndian.Uint64(sum[:8]))
}

// sorted returns a sorted copy.
func sorted[T cmp.Ordered](list []T) []T {
	list = slices.Clone(list)
	slices.Sort(list)
	return list
}
