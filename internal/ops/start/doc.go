// Package start decides how this host's etcd starts, and records that start. It is the joiner.World of a start and of
// its dry run, and adds to package host what only they need:
//
//   - the proofs that the other initial members have no data (emptyproof.go)
//   - the claim that precedes the first start after a restore (firststart.go)
//   - the cluster's settings and a certificate for a host that joins (clustersettings.go)
//   - the checks of the Destination (world.go, proxycheck.go)
//
// A command calls Start.Decide, passes the result to Destination.Deliver, and then calls Start.Record. Decide runs
// joiner.Run, which observes, decides and executes one step at a time, by calling the methods in world.go. The step
// joiner.StepEmit means that etcd may start, with the configuration in the plan.
//
// The files of this package use these terms:
//   - The initial members are the hosts that bootstrap a cluster. Each first writes a bootstrap record into its data
//     directory, which proves that etcd has never run there. The record is spent once etcd may have run.
//   - The cluster's settings are those of the command config set. They are stored in etcd, and each host starts from a
//     copy on its disk. A new host also inherits settings that the members have only in their own files.
//   - The secret is a file that all hosts share, and from which they derive their signing keys and their CA. During a
//     rotation a host has two, until the cluster drops the old one.
package start
