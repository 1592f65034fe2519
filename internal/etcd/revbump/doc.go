// Package revbump moves the revision, the raft index and the raft term of a member's data above
// all that clients of a lost cluster may have seen. It has the margins, the change of the
// database, and the requests that a recovery or a restore puts into the log.
//
// Clients remember all three numbers. A watch resumes at a revision, etcd waits for the index
// in a simple auth token before it rejects the token, and Patroni takes a member with a lower
// term for stale.
package revbump
