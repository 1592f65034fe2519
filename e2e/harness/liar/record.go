package liar

import (
	"fmt"
	"slices"
	"sync"
)

// Record has the requests that a liar received.
type Record struct {
	mu        sync.Mutex // protects the fields below
	calls     []string
	changes   []string
	passwords []string
}

// Calls returns all requests.
func (r *Record) Calls() []string { return r.copied(&r.calls) }

// Changes returns the requests that would have changed the members or the keys of a
// real cluster.
func (r *Record) Changes() []string { return r.copied(&r.changes) }

// Passwords returns the requests with a password.
func (r *Record) Passwords() []string { return r.copied(&r.passwords) }

func (r *Record) copied(list *[]string) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(*list)
}

func (r *Record) called(format string, args ...any)   { r.add(&r.calls, format, args...) }
func (r *Record) changed(format string, args ...any)  { r.add(&r.changes, format, args...) }
func (r *Record) password(format string, args ...any) { r.add(&r.passwords, format, args...) }

func (r *Record) add(list *[]string, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	*list = append(*list, fmt.Sprintf(format, args...))
}
