// Package rollout defines the protocol of rolling operations, in which a command on one host makes all hosts restart
// etcd, upgrade it or change their secret, one host at a time. It contains the formats of the keys in etcd, their
// signatures, and the decisions of the command (Coordinator) and of each host (Host). It uses no clock, file or
// network. Package rolloutexec does the I/O.
//
// The coordinator writes an Order, the signed request that names the Task. Each host checks whether it could do the
// task, and answers with a Report that contains a random nonce. Once all hosts are ready, the coordinator adds a
// Permit to the Order, which names one host and repeats that host's nonce.
//
// The nonce ensures that only a running coordinator can make a host act. An Order that was replayed, restored from a
// snapshot, or kept alive by an extended lease does not contain the nonce of a current report. Immediately before it
// stops etcd, the host checks once more that the coordinator is running (see PermitCheck).
//
// Two other values in etcd use the same signatures, and so are defined here: the cluster size, and each member's
// readiness for the next minor version.
//
// A host takes part through maintain, the command that its timer runs once a minute. All values are signed with keys
// that are derived from the secret, a file that all hosts share. During a rotation of the secret, a host has two.
//
// The restart lock is a key in etcd that allows one host to stop its member. joiner.Status.IsHealthy reports whether a
// member is healthy, and a member's Health.Reached is the URL at which it has answered, or "".
package rollout
