// Package restore has the steps that bootstrap a new cluster from a snapshot. The command restore and a host that waits
// for restore --remote call them in this order:
//
//	Options.Open     fetches, verifies and rewinds the snapshot
//	Opened.Prepare   reads the old data, and warns of what would change
//	Prepared.Decide  makes sure that no member runs, and archives the old data
//	Prepared.Build   creates the new data in a temporary directory
//	Built.Place      renames it into place
//	Built.Confirm    records the restore on this host, and says what is left to do
//
// After that, the command calls Prepared.SaveReplaced. A host that waits has no old data.
//
// A timeline is one unbroken history of etcd's revisions. A restore starts a new one, and stores a record of it, the
// fork, beside the snapshots. The receipt is a file in the restored data, by which a repeated command recognizes its
// own result. The bump is the number of revisions that the restored cluster skips, so that it reuses none.
//
// The old data is what this host had before. It is archived, that is, renamed and kept. To rewind a snapshot is to
// remove its revisions after the chosen moment, and the snapshots with those revisions are then passed over. Edits are
// changes to keys and alarms that are made in the restored data before etcd first starts on it. A restore with
// --unrelated (Policy.Unrelated) makes a copy of a cluster that keeps running, and must not write to the backups of
// that original.
//
// The cluster's settings are the values of config set. etcd has them as one signed record, whose generation rises with
// each change, and each host has a copy on its disk. Each host also publishes a signed report of the values that it
// runs with. The record and the reports are signed for one cluster ID, with keys from the cluster's secret, so a
// restore signs the record again for the new ID, and writes a new report for this host. A new host is one that has had
// no member. If its Inherited.Due is set, it inherits from the reports in the snapshot some of the values that the
// former hosts had in their own files.
package restore
