// Package snapring decides what a tick does, which is one run of the timer for the frequent backups: whether this
// member writes, whether it saves changes or a snapshot, and which files it deletes or overwrites for that. It knows no
// store and no clock. Package frequent observes and acts.
//
// A ring is the snapshots of one timeline and the segments with the changes between them. A slot is the name of a
// snapshot, which a later one takes over, so the store needs neither an expiry rule nor the right to delete. A chain is
// a snapshot with the segments that continue it. docs/internals/backups.md has the other terms, the invariants and an
// example.
//
// A timeline is one unbroken history of etcd's revisions. The index is the file that lists the slots, and has the
// claim, which names the member that writes. A manifest is the signed description beside a file. A checkpoint is a time
// with the revision that etcd had then. The basis is etcd's version, the public keys and the secrets: no chain
// continues across a change of these.
//
// The budget is the size that a ring may have, and its window is the period that it can restore. A ring with the
// default schedule and a large database saves changes at each tick, and a snapshot only now and then. Any other ring
// saves only snapshots. Each snapshot also contains the earlier revisions that etcd had not compacted yet, so a later
// one can make it redundant.
//
// "Users" stands for etcd's users, its roles, and whether auth is enabled. Changing them raises no revision, and only a
// snapshot saves them. A damaged file is known to be wrong. An unreadable one has not been delivered by its store, and
// may be intact. The host info is the key in etcd in which a host publishes its state, including its window.
//
// Begin with decide.go. due.go says when a snapshot is due, room.go and bridged.go say what makes room for it, and
// window.go and gaps.go compute what status reports.
package snapring
