// Package revbump raises the revision, the raft index and the raft term in a member's data above any value that
// the clients of a lost cluster may have seen. Recoveries and restores use it. It computes the new values, writes
// them to the database, and builds the requests that are appended to the write-ahead log.
//
// Clients depend on all three numbers. A watch resumes at a revision. etcd waits until it has reached the index in
// a simple auth token before it rejects the token. Patroni considers a member with a lower term to be stale.
//
// A restore creates a member's data from a snapshot, and a recovery continues from the data of one member after the
// quorum was lost. Both also write the recovery marker, a key that names the members which they have left behind.
package revbump
