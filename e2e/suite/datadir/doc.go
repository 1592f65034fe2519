// Package datadir tests how elastic-etcd reads and judges a data directory that is intact, damaged, rolled
// back, from another cluster or from etcd 2, and how repair replaces it.
package datadir
