// Package conformance checks our assumptions about etcd against real servers: its API, its flags, its known
// defects, and the answers of the simulator.
package conformance
