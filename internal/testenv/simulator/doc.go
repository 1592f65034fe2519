// Package simulator is an in-memory model of an etcd cluster, for testing the decisions of package joiner. It accepts and
// rejects membership changes by the rules of each etcd version, loses its quorum as a real cluster does, and returns the
// observations that a host would make through package etcdapi. It starts no process and never waits. Clusters are cheap to
// copy and to compare, so that a test can visit every state.
//
// A Cluster holds the members, and a Host is a machine on which elastic-etcd observes and changes them. A Liar is a host
// that impersonates a member and forges its answers. A Trace is a recording of a real cluster, which can be checked
// against the model.
//
// The comments use these terms of package joiner:
//
//   - A host "trusts" a member list if joiner.AcceptLists has accepted it. The servers that returned that list are its
//     "witnesses", and a joiner.Witnesses lists them. A joiner.View is the list of a single server that is no witness.
//   - The membership lock (joiner.Lock) is a key with a lease that allows one host to add or remove a member. The
//     join record is a key without a lease. It is written with a lock whose field Of lists the members at the
//     beginning of a join, and remains until a host deletes it (Forget).
//   - An address is "named" if the operator has configured it. Member.Named means something else: that
//     the member list has the member's name.
//   - To "found" a cluster is to bootstrap it, and the "founders" are its initial members.
//   - A "verdict" is the short name of etcd's answer to a membership change (see Verdict).
//
// The rules come from etcd's source code. testdata/verdicts.txt lists their results, and e2e/suite/conformance checks real
// servers against the same file.
//
// Only tests should use this package. It imports joiner, so tests in package joiner cannot import it. The tests that need
// it are in package joiner_test.
package simulator
