// Package config implements config set, config unset and config show, which change and print the cluster's settings.
// Package clusterconf has the rules, and package clusterconfexec is the side of each host.
//
// The cluster stores the settings in one signed record, whose generation grows with each change. Each host has a copy
// of it, and publishes a report of the values that result there. A change is a session of rolling operations, in which
// maintain executes a task on one host at a time: ApplySettings restarts the member with the new values, and
// StoreSettings updates the host's copy once the record has them.
//
// Before anything changes, each host tries the task. Only one session can run in a cluster at a time. A full cluster
// cannot store one, so a larger quota takes another way: see raiser.
//
// A host's value of a setting has one of these origins, besides the record and etcd's default:
//   - A line in the host's own files. It overrides the cluster's value, so that one host can be an exception. But if
//     all members have the same line, the record notes its value as "replaced". The line then "yields" to the cluster's
//     value until somebody edits it.
//   - Inheritance: a new host takes over values that the members have in their own files. config unset removes them
//     ("disinherits").
package config
