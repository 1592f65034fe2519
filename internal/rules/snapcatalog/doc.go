// Package snapcatalog decides which snapshot is the latest, which one contains a moment, which may be deleted, and how
// old the backup of a cluster is. The rules are the same for directories and buckets, and are pure functions of what is
// there.
//
// # Snapshots
//
// A manifest is the description that is stored beside a snapshot. A snapshot is verified if its manifest can be
// trusted, and sound if its member was not corrupt. A ring is the frequent snapshots of a timeline with the changes
// between them, to which a timer adds at each run, or tick. Here, a frequent snapshot and its changes are one Entry.
// "Daily" stands for any snapshot outside of the ring, unless its Kind matters. A window is a period that can be
// restored.
//
// A snapshot can be rewound to any revision from its Oldest on, because it includes etcd's uncompacted revisions. It
// has only one state of etcd's users and roles, though, and changing those raises no revision.
//
// # Timelines
//
// A timeline is one unbroken history of revisions. Revisions are compared only within one Timeline, and clocks never
// decide between timelines. The head of a timeline is its newest snapshot. A stored snapshot may name no
// timeline, but only their cluster ID.
//
// The record of a timeline names those before it, in these relations:
//
//   - Its parent is the timeline whose data it began with: that of the restored snapshot, or of the recovered member.
//   - It has replaced the timelines whose cluster it has ended: the parent in a recovery, and in a restore those of the
//     restoring host's old data, and of a discovery token that it takes over. A restore on a new host that takes over
//     no token replaces nothing, because it may be a drill, which is a trial restore beside the running cluster.
//   - It knows these, and all other related timelines that its restore has found, each with the revision that it had
//     reached. That is Timeline.Earlier.
//
// A fork is the record of a restore's timeline, which is stored beside the snapshots. Its base is the revision that was
// restored. If the restore has replaced that timeline, it has passed over the snapshots with later revisions: the
// operator did not want them, so they must not be chosen as the latest.
package snapcatalog
