// Package raftlog reads etcd's raft log: the write-ahead log (WAL) and the snapshot files. It checks the
// chain of checksums as etcd does, and predicts whether etcd would start on the log. It also encodes the
// records that a recovery adds. Package datadir opens the files and uses the results.
//
// The files may be forged, so memory use and sizes are limited, no content causes a panic, and no error
// quotes content.
//
// The formats are those of etcd 2.3 to 3.7 (wal/decoder.go, wal/wal.go,
// walpb/record.proto, raftpb/raft.proto, snap/snapshotter.go).
package raftlog
