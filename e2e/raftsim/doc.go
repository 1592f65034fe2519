// Package raftsim runs the decisions of elastic-etcd on clusters of real raft nodes, in
// virtual time. Each member is a go.etcd.io/raft node with a log and snapshots. The
// membership rules are those that etcd exports, and admit.go has the few that it does not.
// Hosts run joiner.Run, operators recover clusters by package recovery, members fail,
// messages are lost, and a client writes.
//
// A script says what happens in a history. The same script gives the same history. Each host,
// operator and client is a coroutine, and only one of them acts at a time. Time passes only when
// all of them wait, and jumps over ticks in which nothing happens (clock.run). So nothing here
// has a lock. docs/verification.md says what a history checks, and what it leaves out.
package raftsim
