package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Store stores tokens and their registrations. It must be safe for concurrent use, and must
// acknowledge a change only once it is durable.
//
// Every token has an index, which increases with each change and survives restarts. The index of an
// entry is the token's index when the entry was created. Index 0 precedes all changes.
type Store interface {
	// Create adds a token. It fails with ErrNoRoom if the store is full, and with
	// ErrQuota if the address has reached its quota.
	Create(ctx context.Context, token string, n NewToken) error

	// Load returns a token with its entries, or ErrUnknownToken.
	Load(ctx context.Context, token string) (Directory, error)

	// Register adds an entry in the next slot, and returns it with the token's index. It fails
	// with:
	//
	//   - ErrUnknownToken
	//   - ErrExists, in which case it also returns the existing entry
	//   - ErrFull, if the token already has limit entries
	//   - ErrClash, for an initial member with the name or a peer URL of another one
	//   - ErrNoRoom or ErrQuota, but never for an initial member
	Register(ctx context.Context, token, id, value string, limit int) (Entry, uint64, error)

	// Remove deletes an entry, and returns it with the token's new index. It fails with
	// ErrUnknownToken, with ErrUnknownMember, or with ErrInitialMember for an initial member, whose slot
	// is never freed.
	Remove(ctx context.Context, token, id string) (Entry, uint64, error)

	// Delete deletes a token and its entries, and makes all calls of Wait for it return. It fails
	// with ErrUnknownToken.
	Delete(ctx context.Context, token string) error

	// Wait returns nil as soon as the token's index is greater than the given one. If ctx is done
	// first, it returns ctx's error.
	Wait(ctx context.Context, token string, after uint64) error

	// Touch records the day of a token's last use. It does not change the index.
	Touch(ctx context.Context, token string, at time.Time) error

	// Expire deletes the incomplete tokens that were created before createdBefore, and the complete
	// tokens that were last used before usedBefore (see Directory.Idle and Directory.Complete).
	// A zero time deletes no tokens of that kind. Expire returns the number of deleted tokens, and
	// makes all calls of Wait for them return.
	Expire(ctx context.Context, createdBefore, usedBefore time.Time) (int, error)

	// Alive records that the service is running at the time now. It returns the time since which
	// the service has run without a long interruption, see Span.
	Alive(ctx context.Context, now time.Time) (since time.Time, err error)

	// Totals counts all tokens. The result does not have to include the latest changes.
	Totals(ctx context.Context) (Totals, error)

	// Close closes the store.
	Close() error
}

// NewToken is what a store records when a token is created.
type NewToken struct {
	Size   int    // number of initial members
	By     string // address that created it, for the quota; "" = no quota
	Secret []byte // hash of the admin secret, nil = none
}

// Errors by which a Store rejects a request. ErrInitialMember means that the entry belongs to an initial
// member. ErrNoRoom means that the store has reached its configured size limit, whereas ErrNoSpace
// means that the disk, or the quota of the etcd, is full.
var (
	ErrUnknownToken  = errors.New("unknown discovery token")
	ErrUnknownMember = errors.New("unknown member")
	ErrExists        = errors.New("member is already registered")
	ErrFull          = errors.New("too many members are registered")
	ErrInitialMember = errors.New("member is one of the initial members")
	ErrNoRoom        = errors.New("the store is full: it accepts only the initial members of existing tokens")
	ErrQuota         = errors.New("the address that created the token has reached its quota")
	ErrNoSpace       = errors.New("the store has no space left")
)

// Directory is a token with its entries.
type Directory struct {
	Index   uint64  // of the last change
	Created uint64  // the value of Index when the token was created
	Size    int     // number of initial members
	Entries []Entry // sorted by index, which is the order of their slots
	By      string  // address that created it, "" = unknown
	Secret  []byte  // hash of the admin secret, nil = none

	Used time.Time // day of the last use, zero = unknown
}

// Entry is a registration, exactly as the member sent it.
type Entry struct {
	ID    string // member ID, lower case hex without leading zeros
	Value string // name=peerURL[,name=peerURL]
	Index uint64 // of its creation
}

// Find returns the entry of a member.
func (d Directory) Find(id string) (Entry, bool) {
	for _, e := range d.Entries {
		if e.ID == id {
			return e, true
		}
	}
	return Entry{}, false
}

// Complete reports whether all initial members have registered.
func (d Directory) Complete() bool { return len(d.Entries) >= d.Size }

// maxBytes limits the total length of a token's registrations, because clients always read all of
// them. An initial member is accepted even above this limit.
const maxBytes = 256 << 10

// Admit returns nil if a new entry with this value can be added, and ErrFull or ErrClash otherwise.
func (d Directory) Admit(value string, limit int) error {
	tooLarge := d.Complete() && d.bytes()+len(value) > maxBytes
	switch {
	case len(d.Entries) >= limit || tooLarge:
		return ErrFull
	case d.conflicts(value):
		return ErrClash
	}
	return nil
}

func (d Directory) bytes() int {
	n := 0
	for _, e := range d.Entries {
		n += len(e.Value)
	}
	return n
}

// Removable returns the entry of a member if it can be removed, and ErrUnknownMember or ErrInitialMember
// otherwise.
func (d Directory) Removable(id string) (Entry, error) {
	slot := slices.IndexFunc(d.Entries, func(e Entry) bool { return e.ID == id })
	switch {
	case slot < 0:
		return Entry{}, ErrUnknownMember
	case slot < d.Size:
		return Entry{}, ErrInitialMember
	}
	return d.Entries[slot], nil
}

// maxDowntime is the longest downtime of the service, or jump of its clock, that is ignored. After
// a longer one, the idle time of all tokens starts again, because hosts may have been unable to use
// them.
const maxDowntime = 7 * 24 * time.Hour

// Span is the service's uptime: a period during which it has run without a long interruption.
type Span struct{ Since, Last time.Time }

// Extend returns the span extended to now. After a long downtime or a jump of the clock, it returns
// a new span that starts now.
func (s Span) Extend(now time.Time) Span {
	gap := now.Sub(s.Last).Abs()
	if s.Since.IsZero() || s.Since.After(now) || gap > maxDowntime {
		return Span{now, now}
	}
	return Span{s.Since, now}
}

func (s Span) String() string {
	return s.Since.UTC().Format(time.RFC3339) + " " + s.Last.UTC().Format(time.RFC3339)
}

// ParseSpan parses the result of String. An empty text yields the zero Span.
func ParseSpan(text string) (s Span, err error) {
	if text == "" {
		return s, nil
	}
	since, last, _ := strings.Cut(text, " ")
	if s.Since, err = time.Parse(time.RFC3339, since); err == nil {
		s.Last, err = time.Parse(time.RFC3339, last)
	}
	if err != nil {
		return Span{}, fmt.Errorf("damaged record of the service's uptime: %w", err)
	}
	return s, nil
}
