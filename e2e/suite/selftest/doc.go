// Package selftest tests the harness itself: that it can run every version of etcd, and that it leaves no
// process or file behind.
package selftest
