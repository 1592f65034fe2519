// Package datadir reads the member and its state from an etcd data dir. It also keeps
// the founder record there and archives the data of removed members. The chapter
// docs/strategies.md describes links, founder records and archives for operators.
//
// # Verdicts
//
// Data counts as damaged only if the installed etcd would end on it, or would start and do
// harm. TestDamagedData and TestDamagedSegments in e2e start real servers of 3.4 to 3.7 on
// such data, and "make verdicts" does so on what random kills leave. etcd ends if:
//
//   - db is not a regular file, has no valid meta page, or has lost pages that are in use
//   - a page of db is broken, is reached twice or has its keys out of order, or the
//     consistent index is not a number
//   - db is missing, or it is empty or older than the snapshot that etcd loads and no sound
//     .snap.db from a leader replaces it
//   - no *.wal has the name of a segment or the IDs of a member, or a segment is not a
//     regular file
//   - a WAL record has a wrong checksum or length, or an unknown type after the snapshot
//   - a segment after the snapshot is missing, belongs to another member or log, or is
//     truncated without being the last
//   - the WAL skips entries, or commits more than it has
//   - the last record is truncated and its length is 10 MB or more (3.4 only)
//   - the WAL begins after entry 0, and no *.snap that it records is readable (before 3.7)
//   - the WAL ends before an entry that the member acknowledged (while that leader leads)
//   - db lists voters as learners (from 3.6 on; the reason is etcd-defect)
//
// Two findings are refused even with -data-check=warn. If there is no WAL, but a snapshot or
// a db that has members or is unreadable, etcd may begin a new log as the same member and
// forget its votes and acknowledged writes. If a directory is unreadable or another user's
// link, the member is unknown, so no rule against two clusters could apply.
//
// These only give a warning:
//
//   - db is ahead of the WAL. A follower of 3.6 or later applies entries while it writes
//     them, and catches up after a kill. A recovery counts the last entry of its db.
//   - The last page in use of db extends beyond the file. bbolt notices only an overlap.
//   - The data was not checked, because it exceeds a bound, a file is another user's link,
//     or it is of etcd 2.3 and etcd 3 has not converted it.
//   - There is damage, but the release is not 2.3 or 3.4 to 3.7, so no server has confirmed
//     the verdict. This is treated as with -data-check=warn.
//
// etcd starts, and nothing is reported, on a torn last record or meta page, on lost free
// pages, and on a broken or missing snapshot if the WAL and an older one suffice. The same
// holds for *.tmp, *.broken, db.tmp*, tmp*, *.snap.db, wal.tmp, lost+found and copies under
// other names. Data that another etcd has open is not checked. "recover collect" takes every
// disk that is not refused and was read completely.
//
// Data is unused if its log has no entry, no snapshot and no vote. If -wal-dir names another
// directory and member/wal has a log as well, the data counts as used.
//
// # Members
//
// The members are taken from where etcd takes them. In a cluster of up to 3.5, that is the
// v2 store in the newest snapshot and the committed changes in the WAL after it. From 3.6 on,
// it is the database and the committed changes that it has not applied yet. A change that is
// not known to be committed can remove a member but adds none, so the result may lack
// members, but has no strangers.
//
// The two sources can differ: "etcdctl snapshot restore" of 3.4 leaves the former cluster's
// members and removed members in the database. If such a restore gave a member the ID of a
// removed one, etcd 3.6 stops it as removed.
//
// # Bounds
//
// The WAL, the database and the snapshots are read in pieces, whatever their size. The bounds
// protect against forged files, and are far above what etcd writes within its own limits. Data
// beyond a bound is not damaged: a start leaves it to etcd, and a command that needs all of it
// says that the bound is one of elastic-etcd.
//
//	what                                  bound                beyond it
//	one WAL entry                         64 MB                not checked, no recovery
//	WAL files and replaced log suffixes   262,144 together     not checked, no recovery
//	*.snap files                          262,144              not checked, no recovery
//	members, removed members or           16 MB each           not checked, no recovery,
//	  metadata in db                                             no snapshot
//	member changes that db lacks          57,344 or 7 MB,      the members of db count,
//	  (restarts do not count)               64 kB each           no recovery
//	members and removed ones in v2 store  16 MB, about 90,000  the members of db count
//	members                               256, with 64 URLs    they are unknown
//	                                        of 1 kB each
//	removed members that are compared     1,024                the rest is not compared
//	snapshots that the WAL records        32,768               older ones are ignored
//	pages of db                           64 GB                the rest is not checked at a start
//	files sized before a copy or archive  65,536               the rest is not counted
//	directory levels in a recovery's copy 8                    no recovery until they are moved
//	a member's hash in "recover verify"   5 s + 1 s per 10 MB  exit code 75
package datadir
