// Package buckettoken has the rules of a discovery token that is kept in a bucket. They are pure functions, so that the
// simulation runs them too. Package tokenstore does the reading and writing, and docs/internals/trust.md specifies the formats.
//
// The token lists the registrations, and changes only by compare-and-swap. The marker shows that a cluster has formed, and
// is also the heartbeat of its members.
//
// The first Ref.Size entries of the token are its slots, which the initial members take. The ID of the cluster that
// they bootstrap follows from those entries, and is called the token's origin. A cluster that was restored from it has
// another ID, and is its successor. Entries after the slots only tell new hosts where members may run.
//
// If the token is lost or set back, running members repair it. They fill its slots with placeholders, which name only
// the origin, so that new hosts cannot bootstrap a second cluster.
package buckettoken

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/joiner"
)

// The names of the objects below the URL of a token.
var (
	TokenObject  = records.Token.Name
	MarkerObject = records.Heartbeat.Name
	SnapshotsDir = records.Snapshots.Name
)

const (
	formatVersion = 1
	maxEntries    = 1000
	// MaxObjectSize limits the token and the marker, in bytes.
	MaxObjectSize = 1 << 20
	// RoundTime is how long registered hosts have to confirm their registration before another host may take their slot.
	RoundTime = 10 * time.Second
)

// Ref identifies a token. The size is part of the URL, so that it can be neither lost nor forged.
type Ref struct {
	URL  string // without the query; etcd's cluster token
	Size int    // the number of initial members
}

// Token is the list of registrations.
//
// A host may be destroyed while it waits for the other initial members, and a cluster never forms if most of them are
// gone. So the registration that takes the last slot starts a round, in which all others must register again. Only then
// is the list complete, and no host bootstraps before that. A time limit on registrations would not do, because the
// last host could arrive just after the others were destroyed.
type Token struct {
	Format   int     `json:"format"`
	Counter  uint64  `json:"counter"` // gives each write another ETag
	Round    uint64  `json:"round"`
	Complete bool    `json:"complete"` // the first Ref.Size entries are final
	Entries  []Entry `json:"entries"`
}

// Entry is a registration.
type Entry struct {
	joiner.Entry
	Confirmed bool `json:"confirmed,omitempty"` // its host has registered since the round began
}

// New returns an unused token.
func New() Token { return Token{Format: formatVersion, Entries: []Entry{}} }

// Encode returns the next version of the token, as it is stored.
func (t Token) Encode() []byte {
	t.Counter++
	stored, _ := json.Marshal(t) // cannot fail: it has only strings and numbers
	return stored
}

// ParseToken returns nil if the token is missing or damaged.
func (r Ref) ParseToken(stored []byte) *Token {
	var t Token
	if json.Unmarshal(stored, &t) != nil || t.Format != formatVersion || len(t.Entries) > maxEntries {
		return nil
	}

	slots := t.Entries[:min(len(t.Entries), r.Size)]
	for i, e := range slots {
		_, isPlaceholder := e.PlaceholderOf()
		isValid := r.isRegistration(e.Entry) && !slices.ContainsFunc(slots[:i], conflictsWith(e.Entry))
		if !isValid && !(isPlaceholder && t.Complete) {
			return nil
		}
	}

	isFilled := len(slots) == r.Size
	isOpen := len(t.Entries) <= r.Size && len(t.registrations(true)) < r.Size
	if (t.Complete && !isFilled) || (!t.Complete && !isOpen) {
		return nil
	}

	return &t
}

func (r Ref) isRegistration(e joiner.Entry) bool {
	p, err := e.Peer()
	return err == nil && e.Key == joiner.InitialMemberID(p.URLs, r.URL).String()
}

// conflictsWith returns a function that reports whether an entry has the name or one of the peer URLs of e.
func conflictsWith(e joiner.Entry) func(Entry) bool {
	mine, _ := e.Peer()
	return func(other Entry) bool {
		p, err := other.Peer()
		return err == nil && (p.Name == mine.Name || slices.ContainsFunc(p.URLs, func(u string) bool { return slices.Contains(mine.URLs, u) }))
	}
}

// registrations returns the entries that are confirmed, or those that are not.
func (t Token) registrations(confirmed bool) (entries []joiner.Entry) {
	for _, e := range t.Entries {
		if e.Confirmed == confirmed {
			entries = append(entries, e.Entry)
		}
	}
	return entries
}

// all returns all entries of a token, which may be nil.
func (t *Token) all() (entries []joiner.Entry) {
	if t == nil {
		return nil
	}
	for _, e := range t.Entries {
		entries = append(entries, e.Entry)
	}
	return entries
}

// Claim registers a host as an initial member, or confirms its registration. It returns the token to write, or nil. An
// error explains why the host has no slot yet, and may come with a token to write. The parameter overdue reports that
// this host has been without a slot for RoundTime of the current round.
func (r Ref) Claim(old *Token, e joiner.Entry, overdue bool) (*Token, error) {
	switch {
	case old == nil:
		return nil, errors.New(TokenObject + " is missing or damaged")
	case old.Complete || slices.Contains(old.Entries, Entry{e, true}):
		return nil, nil
	}

	t := *old
	t.Entries = slices.Clone(t.Entries)
	if i := slices.Index(t.Entries, Entry{e, false}); i >= 0 {
		t.Entries[i].Confirmed = true
		t.Complete = len(t.registrations(true)) == r.Size
		return &t, nil
	}

	if err := r.checkSlotIsFree(t, e); err != nil {
		if !overdue {
			return nil, err
		}
		t.Entries = slices.DeleteFunc(t.Entries, func(other Entry) bool { return !other.Confirmed })
	}

	if err := r.checkSlotIsFree(t, e); err != nil { // the host with the same name may have been destroyed since it confirmed
		t.startRound()
		return &t, err
	}

	if len(t.Entries) == r.Size-1 {
		t.startRound()
	}

	t.Entries = append(t.Entries, Entry{e, true})
	t.Complete = r.Size == 1
	return &t, nil
}

func (t *Token) startRound() {
	t.Round++
	for i := range t.Entries {
		t.Entries[i].Confirmed = false
	}
}

func (r Ref) checkSlotIsFree(t Token, e joiner.Entry) error {
	if i := slices.IndexFunc(t.Entries, conflictsWith(e)); i >= 0 {
		return fmt.Errorf("%.200q is registered with the name or a peer URL of this host: "+
			"this host takes its slot if that host is gone, and otherwise needs a unique name and address",
			t.Entries[i].Value)
	}
	if len(t.Entries) >= r.Size {
		return fmt.Errorf("all %d slots are taken: this host gets one unless %s confirm within %s that they still exist",
			r.Size, names(t.registrations(false)), RoundTime)
	}
	return nil
}

func names(entries []joiner.Entry) string {
	var quoted []string
	for _, e := range entries {
		p, _ := e.Peer()
		quoted = append(quoted, fmt.Sprintf("%.100q", p.Name))
	}
	return strings.Join(quoted, ", ")
}

// origin returns the cluster that a complete token leads to, and otherwise 0.
func (r Ref) origin(t *Token) joiner.ID {
	if t == nil || !t.Complete {
		return 0
	}
	return joiner.Discovery{Size: r.Size, Entries: t.all()}.Origin()
}

// Append registers members of the cluster origin, or of its successor. It returns the token to write, or nil. A member
// never takes the slot of an initial member, so a token that does not lead to origin is first marked as used.
func (r Ref) Append(old *Token, origin joiner.ID, members ...joiner.Entry) *Token {
	t := r.usedBy(old, origin)
	for _, e := range members {
		if !slices.ContainsFunc(t.Entries, func(other Entry) bool { return other.Key == e.Key }) {
			t.Entries = append(t.Entries, Entry{Entry: e})
		}
	}

	if surplus := len(t.Entries) - maxEntries; surplus > 0 { // the oldest registrations are the least likely to be members
		t.Entries = slices.Delete(t.Entries, r.Size, r.Size+surplus)
	}

	if old != nil && old.Complete && slices.Equal(t.Entries, old.Entries) {
		return nil
	}

	return &t
}

// usedBy returns a copy of the token that leads to origin. If necessary, placeholders take the slots, and the former
// entries follow as addresses at which members may run.
func (r Ref) usedBy(old *Token, origin joiner.ID) Token {
	t := New()
	if old != nil {
		t = *old
	}

	t.Entries = slices.Clone(t.Entries)
	if r.origin(old) == origin {
		return t
	}

	t.Entries = slices.DeleteFunc(t.Entries, func(e Entry) bool { return !r.isRegistration(e.Entry) })
	for i, e := range joiner.Placeholders(origin, r.Size) {
		t.Entries = slices.Insert(t.Entries, i, Entry{Entry: e})
	}

	t.Complete = true
	return t
}

// Forget deletes a registration, unless it is in the slot of an initial member. It returns the token to write, or nil.
func (r Ref) Forget(old *Token, e joiner.Entry) *Token {
	if old == nil || !old.Complete {
		return nil
	}
	i := slices.Index(old.all()[r.Size:], e)
	if i < 0 {
		return nil
	}
	t := *old
	t.Entries = slices.Delete(slices.Clone(t.Entries), r.Size+i, r.Size+i+1)
	return &t
}

var tokenName = regexp.MustCompile(`^([1-9][0-9]?)-[0-9a-f]{32}$`)

// SizeOf returns the size in the last element of a token's URL, which is SIZE-RANDOM. It returns 0 for any other name.
func SizeOf(name string) int {
	parts := tokenName.FindStringSubmatch(name)
	if parts == nil {
		return 0
	}
	size, _ := strconv.Atoi(parts[1]) // cannot fail: it has one or two digits
	return size
}
