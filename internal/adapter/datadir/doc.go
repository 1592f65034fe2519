// Package datadir reads and manages the data directory of an etcd member, without starting etcd.
//
// Read reports which member the data belongs to, which other members it lists, and whether etcd could start
// on it. Package joiner bases its decision on that result. The package also keeps the bootstrap record, a
// file which proves that etcd has never run on this host. It archives
// the data of removed members, and it rewrites the data for a recovery or a restore. The subpackages bolt and
// raftlog parse etcd's database and its write-ahead log (WAL). The chapter docs/internals/strategies.md describes
// symlinks, bootstrap records and archives for operators.
//
// # Terms
//
//   - A recovery restarts a cluster that has lost its quorum from the data of one member, the survivor. The cluster
//     keeps its ID. The recovery plan is first recorded in the data directory (BeginRecovery), and then carried out
//     (MakeAlone).
//   - A restore builds the first member of a cluster with a new ID from a snapshot of the database (see Site).
//   - Both leave the other members behind, which still have their data and could form a second cluster with it. The
//     recovery marker (joiner.RecoveryMarker) is a key in etcd that names those members, so that they do not start
//     again.
//   - An archive is the renamed data of a former member. It is never deleted.
//   - A member has "left" if its host removed it from the cluster while powering off. The departure record says so.
//   - A bootstrap record is "spent" once etcd may have run. It then allows no bootstrap. The markers in record.go
//     belong to this record, and have nothing to do with the recovery marker.
//   - "Snapshot" has two meanings. A raft snapshot, member/snap/*.snap, is etcd's internal checkpoint. A snapshot
//     of the database is a backup, and is what the type Snapshot describes.
//
// # Verdicts
//
// The verdict on a data directory is that it is intact, damaged, or not checked. Data is reported as damaged
// only if the installed etcd would crash on it, or would start and do harm. TestDamagedData and
// TestDamagedSegments in e2e start real servers of 3.4 to 3.7 on such data, and "make verdicts" starts them
// on the data that random kills leave behind. Below, db is the database file, member/snap/db. etcd crashes or
// exits if:
//
//   - db is not a regular file, has no valid meta page, or has lost pages that are in use
//   - a page of db is broken, is reached twice or has its keys out of order, or the
//     consistent index is not a number
//   - db is missing, or it is empty or older than the snapshot that etcd loads and no intact
//     .snap.db from a leader replaces it
//   - no *.wal has the name of a segment or the IDs of a member, or a segment is not a
//     regular file
//   - a WAL record has a wrong checksum or length, or an unknown type after the snapshot
//   - a segment after the snapshot is missing, belongs to another member or log, or is
//     truncated without being the last
//   - the WAL skips entries, or commits more than it has
//   - the last record is truncated and its length is 10 MB or more (3.4 only)
//   - the WAL begins after entry 0, and no *.snap that it records is readable (before 3.7)
//   - the WAL ends before an entry that the member acknowledged (as long as the leader is unchanged)
//   - db lists voters as learners (from 3.6 on; the reason code is etcd-defect)
//
// With -data-check=warn, damage normally causes only a warning, but in two cases the start is still refused.
// The first is a missing WAL together with a snapshot, or with a db that has members or is unreadable: etcd
// could begin a new log as the same member, and forget its votes and acknowledged writes. The second is a
// directory that is unreadable or is another user's symlink: the member is then unknown, so the rules that
// prevent a second cluster cannot be applied.
//
// The following only cause a warning:
//
//   - db is ahead of the WAL. A follower of 3.6 or later applies entries while it writes
//     them, and catches up after a kill. A recovery uses the last entry in its db.
//   - The last page in use of db extends beyond the file. bbolt notices only an overlap.
//   - The data was not checked, because it exceeds a limit, a file is another user's symlink,
//     or it was written by etcd 2.3 and etcd 3 has not converted it.
//   - There is damage, but the etcd version is not 2.3 or 3.4 to 3.7, so the verdict has not been
//     confirmed with a real server. This is treated as with -data-check=warn.
//
// Nothing is reported for a partially written last record or meta page, for lost free pages, or for a broken
// or missing snapshot if the WAL and an older snapshot suffice, because etcd starts in these cases. The same
// applies to *.tmp, *.broken, db.tmp*, tmp*, *.snap.db, wal.tmp, lost+found and copies under other names.
// Data that a running etcd has open is not checked. "recover collect" accepts any data on which a start would
// not be refused, provided that it was read completely.
//
// Data is unused if its log has no entry, no snapshot and no vote. If -wal-dir names another directory and
// member/wal has a log as well, the data is treated as used.
//
// # Members
//
// The member list is read from the same place as etcd reads it. In a cluster of up to 3.5, that is the v2
// store in the newest snapshot, plus the committed changes that follow in the WAL. From 3.6 on, it is the
// database, plus the committed changes that it has not applied yet. Of the changes that are not known to
// be committed, removals are applied and additions are not. So the result may lack members, but never
// lists one that does not belong to the cluster.
//
// The two sources can differ: "etcdctl snapshot restore" of 3.4 leaves the former cluster's
// members and removed members in the database. If such a restore gave a member the ID of a
// removed one, etcd 3.6 stops it as removed.
//
// # Limits
//
// The WAL, the database and the snapshots are read in pieces, whatever their size. The limits below
// protect against forged files, and are far above what etcd writes within its own limits. Data that
// exceeds a limit is not reported as damaged. A start leaves the check to etcd, and a command that needs
// all of the data fails and says that the limit is elastic-etcd's.
//
//	what                                  limit                if exceeded
//	one WAL entry                         64 MB                not checked, no recovery
//	WAL files and replaced log suffixes   262,144 together     not checked, no recovery
//	*.snap files                          262,144              not checked, no recovery
//	members, removed members or           16 MB each           not checked, no recovery,
//	  metadata in db                                             no snapshot
//	member changes that db lacks          57,344 or 7 MB,      db's member list is used,
//	  (restarts do not count)               64 kB each           no recovery
//	members and removed ones in v2 store  16 MB, about 90,000  db's member list is used
//	members                               256, with 64 URLs    they are unknown
//	                                        of 1 kB each
//	removed members that are compared     1,024                the rest is not compared
//	snapshots that the WAL records        32,768               older ones are ignored
//	pages of db                           64 GB                the rest is not checked at a start
//	files sized before a copy or archive  65,536               the rest is not counted
//	directory levels in a recovery's copy 8                    no recovery until they are moved
//	a member's hash in "recover verify"   5 s + 1 s per 10 MB  exit status 75
package datadir
