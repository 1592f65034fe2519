// Package bench has the benchmarks behind docs/internals/performance.md, which "make bench" runs. Its tests count the
// raft entries that a join and an idle cluster write.
package bench
