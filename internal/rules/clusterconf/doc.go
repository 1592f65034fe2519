// Package clusterconf defines the cluster's settings: the values that "elastic-etcd config set" stores once for all hosts.
// It has the list of the allowed settings, the stored formats, and the decisions. It uses no clock, file or network.
//
// The cluster has one signed Record, and each host has a Copy of it on its disk. etcd starts from the copy, so a start never
// needs the cluster. A value in the host's own configuration takes precedence. Each host publishes a signed Report of the
// values that result. A new host takes its Inheritance from those reports.
//
// The record holds only values with which every member has run. While config set restarts the members, each gets the new
// values for a single start, and the record changes after the last one. So a member that crashes, or loses power, returns
// to the former values by itself.
//
// Those values for a single start are called a proposal. A trial start is a test, before any restart, of whether etcd
// starts with the new values, without data or peers.
//
// On a host, the sources of a value rank in this order: its own configuration, the record, its Inheritance, the
// defaults that setup has written, and the built-in default. A host's own value is called a line, after its place in a
// file. A line yields if the cluster's value applies in spite of it (see Replaced).
//
// Records and reports are signed with keys that are derived from the secret, a file that all hosts share. During a
// rotation of the secret, a host has two. The command maintain, which a timer runs once a minute, updates a host's copy
// and its report.
package clusterconf
