// Package render formats the output of status, plan and resize as text and as JSON, and builds the Prometheus metrics
// of all commands. For the HTML pages of explain and doctor, it has the layout and an SVG timeline of the members. It
// only formats: the facts come from package host, and the conclusions from package joiner.
//
// A result has up to three forms. Draw lays it out for a person at a terminal, which the comments call the screen.
// WriteText prints it for a pipe, and JSON is for programs. Scripts read the last two, so lines and keys may be added
// to them, but not changed. On the screen, a verdict is the line at the top that sums up the result.
//
// Some identifiers of other packages, and some JSON keys, differ from the terms of the manual:
//
//   - Status.IsHealthy(m) means that a member is healthy or, without a quorum, that it answers.
//   - Health.Reached is the URL at which a member has answered this host, or "". Following means that its log is caught
//     up. Silent is how long it has been unreachable, and Stalled how long its log has not advanced, both as this run
//     has observed. Recorded is like Stalled, but from the cluster's down-since record, which can go back further.
//   - Cluster.Lock is the lock that allows one host to change the membership or, depending on its Purpose, to stop or
//     defragment its member, or to compare the hashes. Cluster.Hold is the record of the last restart lock.
//   - An order is a rolling operation: a restart, a change of settings, an upgrade or a rotation, on one host at a
//     time. Status.Rollout is something else: an upgrade that the members' versions show to be incomplete.
//
// A hook is "elastic-etcd apply" in a command that the operator has added to etcd's unit. The restore window is the
// period from which the frequent snapshots and their changes can restore any revision. An earlier window belongs to a
// timeline that a restore or a recovery has ended. After either of those, Patroni's election is held until all its
// nodes have reported, so that it cannot promote a stale one.
package render
