// Package clusterconfexec is a member's side of the cluster's settings. It keeps this host's copy and its report up to
// date, and executes the tasks of config set. Package clusterconf explains the mechanism.
//
// The cluster stores its settings in one signed record, whose generation grows with each change. Each host starts etcd
// from a copy of that record on its disk, and publishes a report of the values that result there. config set is the
// coordinator of a rolling operation: it asks all hosts for a task, and gives them the permit to execute it one at a
// time. Pending values take the place of the copy for a single start, so that a member which crashes or loses power
// before the record has changed returns to the former values.
//
// config set has two tasks. rollout.ApplySettings restarts each etcd whose settings change, with pending values. The
// coordinator then writes the record, and rollout.StoreSettings updates the copy on each host.
//
// A value has two other possible sources:
//
//   - The host's own files. Such a value overrides the cluster's, unless the record lists it as replaced, which is
//     possible if all members have the same one.
//   - Inheritance. A host that is set up for an existing cluster takes some values from the reports of the members, and
//     keeps them in a separate file. It deletes one from there once the cluster sets it, or config unset removes it.
//
// A copy is confirmed once the host knows that it was not made from an outdated record, which anyone who can write to
// etcd could have put back. The recipient is the public key for which snapshots are encrypted.
package clusterconfexec
