// Package snapshot implements the commands that inspect saved snapshots:
//
//   - snapshot list and snapshot prune need only a listing.
//   - snapshot get and snapshot log read keys and their changes from snapshots, and from etcd if it runs.
//   - snapshot check --restore is a Drill. It restores a snapshot into a temporary directory, starts an etcd on it that
//     has no network address, and reads from that etcd.
//
// These terms recur:
//   - A timeline is one unbroken history of etcd's revisions. A bootstrap, a restore and a recovery each start one, so
//     two timelines may use the same revision for different writes. The lineage of a timeline is its own history,
//     followed by those of the timelines that it descends from or has replaced.
//   - A frequent snapshot is one that a timer saves in addition to the daily ones. A segment is a file with the changes
//     of a range of revisions. The segments after a frequent snapshot are its "changes", and a rebuild adds them to the
//     database.
//   - To rewind a snapshot is to go back to an earlier revision that it still has. A moment is a revision, a time, or
//     the latest state. A checkpoint is a time with the revision that etcd had then.
//   - A manifest is the signed description that is stored beside a snapshot. A snapshot is unverified if no given
//     secret has signed its manifest.
//   - A place is where the operator looks for snapshots: a directory, a bucket, a single file, or a stream. A catalog
//     reads the directories or buckets of a place, and a listing is what it has found there.
//   - An undo is a command "restore --keys" that brings deleted keys back. snapshot log only prints it.
package snapshot
