package server

import (
	"net/netip"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Quota limits the tokens that one address has created, so that a single client cannot fill the
// store.
type Quota struct {
	Tokens int   // number of tokens; 0 = no limit
	Bytes  int64 // sum of their Directory.Charge; 0 = no limit, Eighth = an eighth of the store's size limit
}

// Eighth is a special value for Quota.Bytes that stands for an eighth of the store's size limit.
const Eighth = -1

// Of returns the quota with Eighth resolved, for a store whose size limit is limit bytes (0 for no
// limit).
func (q Quota) Of(limit int64) Quota {
	if q.Bytes < 0 {
		q.Bytes = limit / 8
	}
	return q
}

// Usage is the part of its quota that one address has used.
type Usage struct {
	Tokens int
	Bytes  int64
}

// Plus returns the sum of u and change. No field of the result is negative.
func (u Usage) Plus(change Usage) Usage {
	return Usage{max(0, u.Tokens+change.Tokens), max(0, u.Bytes+change.Bytes)}
}

// Admits reports whether the quota allows adding change to the current usage. A change that does
// not increase the usage is always allowed.
func (q Quota) Admits(current, change Usage) bool {
	next := current.Plus(change)
	tooManyTokens := q.Tokens > 0 && change.Tokens > 0 && next.Tokens > q.Tokens
	tooManyBytes := q.Bytes > 0 && change.Bytes > 0 && next.Bytes > q.Bytes
	return !tooManyTokens && !tooManyBytes
}

// Upper bounds for the space that a token occupies in the store. The pages of a B+ tree may be half
// empty, so values are counted twice.
const (
	tokenBytes         = 4 << 10 // a page for the token itself
	entryBytes         = 64      // key and index of an entry
	initialMemberBytes = 2 * (maxValue + entryBytes)
	laterEntryStep     = 4 << 10 // registrations after the initial members are charged in steps of this size
)

// Charge returns the number of bytes that a token counts against the quota. The slots of the
// initial members are charged when the token is created, so the quota never rejects an initial
// member.
func (d Directory) Charge() int64 {
	late := 0
	for _, e := range d.Entries[min(d.Size, len(d.Entries)):] {
		late += len(e.Value) + entryBytes
	}
	steps := late/laterEntryStep + 1
	return int64(tokenBytes + d.Size*initialMemberBytes + 2*steps*laterEntryStep)
}

// Grows returns the amount by which adding e would increase the token's charge.
func (d Directory) Grows(e Entry) int64 {
	more := d
	more.Entries = append(slices.Clip(d.Entries), e)
	return more.Charge() - d.Charge()
}

// Shrinks returns the amount, zero or negative, by which removing e would change the token's
// charge.
func (d Directory) Shrinks(e Entry) int64 {
	less := d
	less.Entries = filter.Drop(d.Entries, func(other Entry) bool { return other == e })
	return less.Charge() - d.Charge()
}

// quotaAddress returns the address whose quota applies to a client. All clients without an IP address,
// such as those on a Unix socket, share one quota.
func quotaAddress(remote string) string {
	if of := addressKey(remote); of != (netip.Prefix{}) {
		return of.String()
	}
	return "local"
}
