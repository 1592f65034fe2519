// Package simulator simulates an etcd cluster for tests of the decision. It accepts and
// rejects membership changes by the rules of each etcd version. It loses its quorum as
// a real cluster does, and returns the observations that a host would make. It starts
// no process and never waits. Clusters are cheap to copy and to compare, so that a test
// can visit every state.
//
// The rules come from etcd's sources. testdata/verdicts.txt lists their results, and
// e2e/suite/conformance checks real servers against the same file.
//
// Only tests may use this package. It imports joiner, so tests in package joiner cannot
// import it. Those that need it are in package joiner_test.
package simulator
