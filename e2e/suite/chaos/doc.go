// Package chaos tests clusters under injected faults: network partitions, slow and broken disks, wrong
// clocks, and random combinations of them. A client checks that no acknowledged write is lost.
package chaos
