// Package upgrade moves the members of a cluster to another release of etcd. It uses our packages of etcd, one for
// each minor version, which are installed side by side.
//
// The pure functions in route.go plan the route, which is the list of releases to go through. Member executes one
// step on this host, using package restart. Run implements `elastic-etcd upgrade`, and uses package rolloutexec to run
// each step on all hosts.
//
// In such a rolling operation, the command is the coordinator, and its task names the minor version of the step and the
// goal. maintain calls Member.Check on every host, and then Member.Do on one host at a time.
//
// A release is a full version such as 3.6.5, and a step is the move to the installed release of one minor version.
//
// Each host has a file, the record (etcdbin.Record), that says which package its unit runs. An upgrade does not edit
// the unit. It notes the target in the record (BeginUpgrade) and restarts etcd. That start chooses the new package, and
// marks the upgrade as Tried. FinishUpgrade then makes the change permanent, and AbandonUpgrade returns to the old
// etcd. So a record that still has an Upgrade at the beginning of a run was left by a run that was interrupted or has
// failed.
package upgrade
