// Package room says how much disk space etcd needs. Whatever starts a member, archives its data, saves a snapshot on its
// disk or warns of a full disk takes its figure from here. Two of those with figures of their own would each pass, and
// together leave etcd without room. All sizes are in bytes.
package room

const (
	// WALFileSize is the size of each file of the write-ahead log, which etcd allocates in full (wal.SegmentSizeBytes).
	WALFileSize = 64_000_000
	// WALFile is the space for one such file, with a margin for the file system.
	WALFile = 64 << 20
	// FullLog is the space for the files that etcd keeps once enough has been written (--max-wals).
	FullLog = 5 * WALFile

	// DuringAlarm takes the place of WALFile as what a compaction or a defragmentation has to leave while the cluster rejects
	// writes. etcd then only has to commit a little, and has already allocated its next WAL file.
	DuringAlarm = 4 << 20

	// growthStep is by how much bbolt grows a database.
	growthStep = 16 << 20
)

// Need is the free space that etcd needs on the disk of its database, and on that of its log.
type Need struct{ Database, Log int64 }

// Total returns the need on a disk that has both.
func (n Need) Total() int64 { return n.Database + n.Log }

// OfNewMember returns the need of a member that has no data yet, and gets a database and a log of these sizes. etcd
// allocates its next WAL file in advance, and exits at the end of the current one if it could not.
func OfNewMember(database, log int64) Need {
	return Need{database + growthStep, max(log, WALFile) + WALFile}
}

// OfRestore returns the need of a member that is restored from a snapshot of this size. A restore is the last resort, so it
// asks for no room to grow.
func OfRestore(snapshot int64) Need { return Need{snapshot, 2 * WALFile} }

// OfRunningMember returns what a snapshot has to leave to a member that runs with a database of this size. The database
// has to grow, and gets a second copy beside it in a defragmentation, or when the leader sends its own.
func OfRunningMember(database int64) Need { return Need{2 * database, WALFile} }

// ForCopy returns the space for the copy that a defragmentation writes of a database with so many bytes in use.
func ForCopy(inUse int64) int64 { return inUse + inUse/5 }
