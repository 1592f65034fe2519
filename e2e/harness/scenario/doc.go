// Package scenario has the steps and checks that several suites share for hosts without systemd. It builds on
// package cluster, which runs the processes. Package systemd is its counterpart for booted hosts.
//
// Most tests start with New, and use the methods of Scenario. A function named Want... fails the test if a
// condition does not hold, and one named Wait... polls until it holds. A "run" is one execution of the
// elastic-etcd binary.
package scenario
