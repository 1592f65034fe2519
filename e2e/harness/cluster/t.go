// Package cluster runs real etcd servers and the elastic-etcd binary as processes, on the
// standard ports of loopback addresses. The end-to-end tests, the benchmarks and the demo use it.
// Package scenario adds the steps that tests share.
//
// All processes of a Lab are killed when the Lab is closed, or when the process that created it exits. Methods that
// fail the test must be called on the goroutine of the test. The Try... methods return an error instead and may be
// called from any goroutine.
package cluster

// T is the part of testing.TB that the harness needs. Script provides one for programs.
type T interface {
	Helper()
	Logf(format string, args ...any)
	Fatalf(format string, args ...any)
	Failed() bool
	Cleanup(f func())
	TempDir() string
}
