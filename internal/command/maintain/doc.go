// Package maintain implements the command maintain, which a systemd timer runs once a minute on each host. It goes
// through a fixed list of maintenance tasks for this host's member, such as renewing certificates, defragmenting, and
// taking part in a rolling operation. Each task first checks whether it has anything to do, and usually finds nothing.
//
// The package also implements maintain --nospace, with which an operator frees up space in a cluster that has reached
// its quota.
//
// These terms recur:
//   - An observation (joiner.Observation) is what this host has read from its disk, the discovery sources and the
//     members at one time, and a status (joiner.Status) is the state of the cluster that follows from it. Package
//     joiner turns an observation into a plan, which is the next step or the reason for taking none. A World observes
//     and executes steps for it.
//   - The membership lock (joiner.Lock) is a key that allows one host to add or remove a member. A comparison of the
//     hashes takes it too, and so does a defragmentation, for which it is called the defragmentation lock.
//     The restart lock (Cluster.RestartLock) is a key that allows one host to stop its member.
//   - A down-since record is a key that says since when a member has been unreachable.
//   - Status.IsHealthy reports whether a member is healthy. Without a quorum, it reports whether the member answers.
//   - The token is the discovery URL, of a service or in a bucket, through which new hosts find the cluster. In a
//     bucket, the members keep rewriting a heartbeat, which shows that the cluster runs. A group is an auto-scaling
//     group.
//   - The secret is the file from which each host derives the cluster's CA and its keys for signatures. It has two
//     entries while a rotation replaces one by the other, and the old one is then "dropped".
//   - A timeline is the history of the data since a bootstrap, a restore or a recovery. A key in the cluster names it,
//     and each host keeps a copy of that key.
//   - A rolling operation is a command, such as an upgrade, whose tasks maintain executes on one host at a time.
//
// # Add a maintenance task
//
//  1. Add a row to "tasks" in tasks.go, with what the task needs, such as ownMember and writable. If a need is not met,
//     "maintain" skips the task, and logs why at debug level.
//  2. Write its function. Read the cluster from r.status(), and write through r.Change, which reports the action and
//     handles --dry-run.
//  3. To test it without a quorum, under an alarm and in other states, add it to makeDue and to testdata/states.txt.
//     Run "go test ./internal/command/maintain -run TestWhichTask -rewrite", and read the diff.
package maintain
