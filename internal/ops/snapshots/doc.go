// Package snapshots saves a snapshot of this host's cluster, and records in the cluster what was saved and uploaded.
//
// It also runs the timer for the frequent backups (Tick), finds snapshots for the commands that read them (Finder), and
// finds out how current the backups are (Observer).
//
// A timeline is one unbroken history of etcd's revisions: a bootstrap, a restore and a recovery each start one. Its
// parent is the timeline whose data it began with. It has replaced the timelines whose cluster it has ended. After a
// recovery, that is the parent. After a restore, it is above all the timeline of the host's old data, which differs
// from the parent if the snapshot was of another timeline. The parent and the replaced timelines are its ancestors. A
// restore has passed over the revisions after the one that it has restored.
//
// The ring of a timeline is its frequent snapshots with the changes between them, and its window is the period that the
// ring can restore. Each tick confirms the ring: it records in the manifest of the newest snapshot the last time at
// which the ring had all of the cluster's data. "Daily" stands for any snapshot outside of the ring. A manifest
// describes the snapshot beside it. A moment is a revision or a time.
//
// A destination is where a host's snapshots end up: its directory, a bucket, or the program of --run. Each host
// publishes a report on its destination in its host info, a key in etcd. In snapcatalog.BackupFacts, Hosts has those
// reports, and Direct is what this machine has just read at the destination itself.
//
// A group is a cluster whose hosts an auto-scaling group creates and destroys. The token is a cluster's discovery URL,
// and the origin is the ID of the first cluster that was bootstrapped with it, before any restore.
package snapshots
