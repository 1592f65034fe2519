// Package snapring decides what a tick does, which is one run of the timer for the frequent backups: whether this
// member writes, whether it saves changes or a snapshot, and which files it deletes or overwrites for that. It knows no
// store and no clock. Package frequent observes and acts.
//
// A ring is the snapshots of one timeline and the segments with the changes between them. A slot is the name of a
// snapshot, which a later one takes over, so the store needs neither an expiry rule nor the right to delete. A chain is
// a snapshot with the segments that continue it. docs/internals/backups.md has the other terms, the invariants and an
// example.
//
// Begin with decide.go. due.go says when a snapshot is due, room.go and bridged.go say what makes room for it, and
// window.go and gaps.go compute what status reports.
package snapring
