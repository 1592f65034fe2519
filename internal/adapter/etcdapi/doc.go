// Package etcdapi is the client through which elastic-etcd talks to running etcd servers. It reads the
// state of a cluster and changes its membership. Package joiner decides what to do with that state, and
// this package reports it in joiner's types. It uses client/v3, client/v2 for etcd 2.3, and plain HTTP
// requests on the peer port.
//
// The central method is [API.Look], which polls all known addresses once, in parallel. The comments call
// one such round a poll, or "a Look". Most other methods work on a cluster that an earlier Look has found.
//
// Addresses may come from a discovery service that strangers can write to, so any server may lie. An answer
// is used only if it includes the cluster ID, and joiner.AcceptLists decides which member list is accepted. The
// size of responses and the number of addresses are limited. The package follows no redirects and uses no
// proxy.
//
// The comments use these terms:
//
//   - A member list is "accepted" if joiner.AcceptLists has chosen it. Its "witnesses" are the servers that
//     returned that list.
//   - The "evidence" on a cluster is what a Look reads once it has an accepted list: the replication
//     progress of the members, the locks and the alarms.
//   - An address is "named" if the operator gave it, and "guessed" if it was derived from another address on
//     the same host, for example by replacing the peer port with the usual client port.
//   - A Look is "thorough" if Config.Thorough is set.
//   - "This host's data" is the data directory of the etcd on this host.
//   - A member has "started" once the member list has its client URLs, which its etcd publishes when it first runs.
//   - The "secret" is shared by all hosts of a cluster. Each host derives the same CA from it, and signs its own
//     certificates. A "rotation" replaces the secret.
//
// elastic-etcd keeps these keys in a cluster:
//
//   - The locks and the join record, which lock.go describes.
//   - Recovery markers. A recovery restarts a cluster that has lost its quorum from the data of one member, and
//     keeps the cluster ID. A restore starts a cluster with a new ID from a snapshot. Both "leave behind" the other
//     members, which still have their data and could form a second cluster with it. So a marker names them, and a
//     host looks for markers before it starts etcd. The marker of a restore is also called a restore marker.
//   - Down-since records, which store since when a member has been unreachable.
//
// A discovery token belongs to the cluster that its initial members bootstrapped, whose ID can be computed from
// their registrations (joiner.Discovery.Bootstrapped). A cluster that was restored from that one has another ID. It is
// the "successor" if its marker says that it replaces the token's cluster.
package etcdapi
