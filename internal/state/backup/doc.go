// Package backup saves snapshots of a cluster in a directory, uploads them to a bucket, and finds them again.
//
// # What is stored
//
// A store is a directory or a bucket. Messages and comments also call it the place. A manifest describes the file
// beside it. In a bucket, it is signed with keys that are derived from the cluster's secret, and it is unverified if
// none of the reader's keys confirms it. The token is the cluster's discovery URL. If that is in a bucket, the
// snapshots can be kept beside it. A group is a cluster whose hosts an auto-scaling group creates and destroys.
//
// A timeline is one unbroken sequence of etcd's revisions: a bootstrap, a restore and a recovery each start one. Its
// record is a key in etcd, which names the timelines before it. A fork is a copy of that record for a restore, which is
// stored beside the snapshots. A checkpoint is a time with the revision that etcd had then.
//
// A ring is the frequent backups of a timeline, to which a timer adds at each run, or tick. A slot is the name of one
// of its snapshots, which a later one takes over. A segment is a file with the changes of a range of revisions, and a
// chain is a snapshot with the segments that continue it. "Daily" stands for any snapshot outside of the ring, unless
// its kind matters. A substitute is such a snapshot that begins a chain, as after damage.
//
// # How a snapshot is chosen
//
// A moment is a revision or a time, as in --at. A Catalog reads its stores into a Listing, and passes that to "the
// rules", the pure functions of package snapcatalog. They know nothing of segments: to them, a chain is one snapshot
// that has all of its revisions. The resulting Choice is either rewound, which removes the revisions after the moment,
// or rebuilt, which adds the changes up to it.
//
// A snapcatalog.History is the verified snapshots and the checkpoints of one timeline, and so says which moments that
// timeline can restore. A lineage is the History of a timeline, followed by those of the timelines that it descends
// from or has replaced. Two other things are also called history: the earlier revisions that etcd keeps until a
// compaction, and snapcatalog.BackupHistory, a key that records whether the cluster's snapshots have been uploaded and
// encrypted.
//
// "Users" stands for etcd's users, its roles, and whether auth is enabled. Changing them raises no revision, and no
// segment contains them, so two snapshots with the same revision can differ.
//
// A damaged file is known to be wrong. An unreadable one has not been delivered by its store, and may be intact.
//
// Package snapfile has the format of a single snapshot, and package snapshot names and writes the files in a directory.
package backup
