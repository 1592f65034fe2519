// Package frequent writes the frequent snapshots, and the changes between them. Package backup reads them, together
// with the daily ones. docs/internals/backups.md defines the terms, and has the invariants and an example.
//
// A timeline is one unbroken history of etcd's revisions, and its ring is the files that this package writes for it. A
// slot is the name of a snapshot, which a later one takes over. A segment is a file with the changes of a range of
// revisions, and a chain is a snapshot with the segments that continue it. A manifest is the signed description
// beside a snapshot or a segment. A checkpoint is a time with the revision that etcd had then. A stamp is what a
// listing shows of a file's version, such as its ETag. A suspect is a file on which a command has failed.
//
// Several members may share a ring in a bucket. The writer is the one that the claim in the ring's index names, and the
// others stand by. A damaged file is known to be wrong, and is deleted. An unreadable one has not been delivered by its
// store, may be intact, and is kept. A pause is a time in which writes stay unsaved.
//
// Some changes raise no revision, so three hashes track them. The fingerprint covers etcd's users, its roles, whether
// auth is enabled, and the recipients. The basis covers etcd's version, the recipients, the secrets and the outvoted members: no chain
// continues across a change of it. The conditions cover all of that, the members and the alarm NOSPACE. If only the
// conditions change, the chain is bridged: it goes on, and a new snapshot becomes due.
//
// Ring.Advance is one tick of the timer. It asks snapring.Decide for the next step, performs it, and asks again:
//
//	tick.go       that loop, and the observation that it passes
//	observe.go    the steps that only read
//	steps.go      the steps that write, except for
//	snapshot.go   the one that saves a snapshot
//
// The steps work on these:
//
//	index.go      the ring's index: its slots, and the claim that keeps out other writers
//	reconcile.go  what brings that index into line with a listing
//	damage.go     the checks of snapshots that may be damaged
//	segments.go   all segments of the timeline, and cache.go, which spares reading them again
//	chain.go      the segments after the newest snapshot, to which a tick appends
//	local.go      what a host remembers between its ticks
//	member.go     this host's etcd
//
// # What a crash leaves behind
//
// A tick can be killed after any write. The next one, on any host, lists the ring and goes on. If the last write was:
//
//   - the index with the claim, nothing is new, and it does the whole tick.
//   - the deletion of a snapshot, it removes the empty slot from the index.
//   - a new segment, that has no manifest. It deletes the file, and saves the revisions again.
//   - an append to the open segment, readers ignore what the manifest does not describe. It appends the revisions again.
//   - the manifest of a segment, the revisions can be restored. It confirms them, so that status shows them.
//   - the index before a snapshot, the slot is shown as incomplete, but still has its former snapshot. It lists that as
//     complete again, and decides anew.
//   - the snapshot, the slot has no manifest, or that of the former snapshot, which was no longer needed. It overwrites
//     the slot.
//   - the manifest of the snapshot, that can be restored. It adds it to the index.
//   - the index after a snapshot, the others that had to go are still there. It adds them to the index again, until their
//     room is needed.
//   - the index in the step Confirm, the manifest lacks one checkpoint. It adds that from the host's own record.
//
// # Other releases
//
// During an upgrade, hosts with different releases take turns at one ring, and a ring of any earlier build must still
// open. An older build drops the fields of the index and of the newest manifest that it does not know, so any of them may
// be missing.
package frequent
