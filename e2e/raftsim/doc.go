// Package raftsim runs the decisions of elastic-etcd on clusters of real raft nodes, in virtual time. Each
// member is a go.etcd.io/raft node with a log and snapshots. The membership rules are those that etcd exports,
// and admit.go has the few that it does not. Hosts run joiner.Run, operators recover clusters with package
// recovery, members fail, messages are lost, and a client writes.
//
// One run of the simulation is called a history, and a script lists its events. The same script always produces
// the same history. Each host, operator and client is a coroutine, and only one of them runs at a time, so this
// package needs no mutex. Time advances only when all of them are waiting, and skips ticks in which nothing
// happens (clock.run).
//
// # What happens in a history
//
// Hosts bootstrap a cluster with a token or a list, join, wait as spares, change their address, reboot, upgrade
// and leave. Some have a full disk, another version of etcd, wrong settings, no cluster size, the name of an
// existing member, or outdated addresses. Operators add a voter by hand, evict, repair, recover from a lost
// quorum and restore a snapshot. etcd and elastic-etcd are killed, servers freeze, disks are lost, links fail,
// the network is partitioned, firewalls reject new inbound connections, clocks drift, messages are lost or
// delayed, and a server that is not a member (the "liar") gives forged answers. The maintenance timer writes
// down-since records, and records appear that are stale, restored from a snapshot, copied to an old lease or
// wrongly signed. In a quarter of the histories, etcd's own checks of membership changes are disabled.
//
// Operators run restart --all, with the rules of package rollout, while commands are interrupted or killed,
// hosts lose power, leases outlive their command, and old requests are replayed. They also run resize, while
// the hosts are configured with a smaller or larger size, and stored sizes are forged.
//
// The hosts of an auto-scaling group power off: one, two or all at the same time, even while another host
// joins. Some boot again, and the others are terminated. A host is only terminated if the cluster can do
// without its disk. In a group, maintain also evicts dead members and updates the discovery token.
//
// The discovery service is restored from a backup of any earlier moment, one member runs maintain, and new hosts
// boot before or after that. Some of them have a release that does not know the placeholders of a repaired token.
//
// In some histories the token is in a bucket, with the rules of package buckettoken. The hosts that register first may
// be destroyed while they wait, and the objects are set back, deleted or garbled.
//
// The hosts of a list prove to each other that they have no data, with or without a secret, and agree on a cluster
// token. The proofs arrive one by one, some are lost, and an attacker replays and relays them. A host may have another
// list, be down with its data, or restore a snapshot. At any step, a host is killed, switched off, cut off or
// reinstalled, loses only its data directory, or boots from an old disk. That is an image of any stage of an earlier
// deployment from the same list, from its first record to a log with a higher term. An etcd that has had no leader is
// restarted by maintain, or by systemd's timeout.
//
// Data is damaged, or a member gets a wrong value, which a leader's raft snapshot passes on. That happens to any number
// of members, also while an earlier one heals. A sample of keys misses every second wrong value, which only the hashes show.
// maintain keeps a verdict with the rules of package divergence, and stops an outvoted member. Hosts repair themselves at a
// start. One host boots from a disk with another timeline. All hosts but one are wiped and bootstrap again with the same IDs,
// or are reverted to an image. These events have searches of their own, in selfrepair_test.go.
//
// # What is checked
//
//   - A listed host records a new token only if it has no past, and all others have just proved that they are empty.
//   - Two generated tokens are never in use at the same time, and no member bootstraps twice. No new cluster has the
//     ID of the earlier deployment, and no raft message passes between the two.
//   - A host abandons a bootstrap only after the loss of a disk, and only if its cluster can no longer get a quorum.
//   - No change leaves fewer healthy voters than a quorum, or more voters than the size. A change is only
//     checked if no server failed after its host began to probe, because the host cannot have seen such a
//     failure.
//   - No member stops or leaves if the other voters cannot form a quorum with each other, provided that its
//     host can know that.
//   - No member is removed that was caught up within -dead-after.
//   - One token leads to one cluster, and all members apply the same entries.
//   - The client's reads are linearizable. No acknowledged write is lost, except those that a recovery or a
//     restore gives up.
//   - No host archives a sound member's data without being asked to, and no raft node panics. checkSelfRepair has the
//     two situations in which no host can know that its member is sound.
//   - Once the cluster's key has named a member with a wrong value, no host joins while that member leads, or hands it the
//     leadership. No member that has outvoted it has its data archived, even if the value has spread to a quorum.
//   - No host starts on data that could form the old cluster again, if a quorum of a recovered cluster has
//     answered it from an address that it can trust.
//   - No host is refused permanently because its member runs elsewhere, unless the liar or a problem of that
//     host is the cause.
//   - A rolling restart stops no member while another that it has stopped is still down, and breaks no quorum
//     unless the operator has accepted that. No host executes a request twice, or after a recovery or a
//     restore.
//   - Within 20 minutes of the last fault, all runs have exited and the cluster has all its voters.
//
// An operator helps with the last rule by booting hosts that are down and taking spare hosts away. Later, the
// operator also runs repair, evict and promote, and moves away data that predates a restore. The rule does not
// apply if the event "ruin" destroyed disks regardless of the quorum, as in about 3% of histories.
//
// Listed hosts that have lost disks get no help before they have a leader, with two exceptions (helpIfNeeded). One is
// that their cluster cannot get a quorum, and a host has a past or the entries of a leader. The other is that a disk
// which the quorum may need was lost after a change of the members had begun. The operator then permits a fresh start,
// which must give a cluster.
//
// # Scripts
//
// A script is one line. In the following one, a cluster of three loses a disk while the new host cannot reach
// the second server, and the network is restored 20 seconds later. ETCD=3.5 or ETCD=3.7 runs it with the rules of that
// version instead of 3.6:
//
//	make histories HISTORY='seed=1 size=3 0s:replace:0 0s:hide:1 20s:reconnect:0'
//
// Each event consists of the delay after the previous one, a name and a server. "#5" instead of a delay means
// the fifth step that the hosts take. If a history violates a rule, the test drops events and members for as
// long as the violation remains, and prints the command that reproduces it. testdata/corpus.txt has scripts for
// rare situations, and testdata/reasons.txt has one for each reason code.
//
// # Searches
//
// Three of four scripts are random, with two to six events and one more that ends the faults. The fourth varies
// an earlier script that reached a new state, and has up to nine events. Here, a state is a reason code
// together with what the host observed of its disk, the membership lock and each member.
//
// One random history in 32 is run in full. The others have "brisk" in their script, and save time in two ways.
// First, a waiting host probes again only when something has changed, or after 12 s, and the client pauses too.
// Second, after its last fault a history ends early if it reaches a state from which four other histories of
// the search have continued. That state consists of the role, disk and last reason code of each host, without
// times or logs. The leader must then have all acknowledged writes, but the remaining steps are neither run nor
// checked. More than half of the histories of a long search end this way. HISTORY= always runs to the end.
//
// "make histories" runs batches of 250,000 histories on all processors. Each batch prints its seeds, its rate,
// the number of distinct states, and the reason codes that it did not reach. The batches depend neither on each
// other nor on the machine, so SEED and COUNT can continue a search.
//
// # Mutation tests
//
// "make breaks BREAK='known failure'" removes five safety rules, one at a time, and expects a history to show
// the failure that each rule prevents. For example, if the initial members do not wait for each other, one
// token leads to two clusters. "make breaks BREAK='bootstrap step'" does the same for the five steps of a bootstrap
// from a list.
//
// # What is left out
//
//   - Each seed simulates one order of messages. Heartbeats that would change nothing are skipped.
//   - Package etcdapi does not run. The hosts have their own copy of the checks that it makes right before a
//     change, such as the age of the evidence. No host is suspended, every real cluster can store the
//     membership lock, and a request that a frozen member has not read is lost.
//   - Package rolloutexec does not run either: rollout.go has a copy of its loops. The only operation is
//     restart, and there is one secret. A recovery or a restore takes more than ten seconds.
//   - Revision, index and term do not jump after a recovery or a restore.
//   - DNS misleads one host at most. There is no etcd 2.3. No single disk is copied or rolled back within a cluster,
//     and old disks with data never make a quorum, because that would be the earlier cluster. Listed hosts have no
//     snapshots.
//   - Bad data meets no liar, recovery, restore or upgrade. Once a majority has lost its past, only the archives are
//     checked, and not what raft itself does to the only good disk.
//   - Full disks, certificates, data that a package left and downgrades exist only in what a host observes.
//     There is no real TLS.
//   - There is one cluster, with the rules of one etcd version: an upgraded host only reports the next minor
//     version. One host at a time changes its address.
//   - Hosts that a recovery left behind may accept writes while it is in progress. Afterwards the operator
//     keeps them down.
//   - After a restore of the discovery service, no host gets the last free slot, and no snapshot is restored,
//     before a member has run maintain.
//   - The liar may delay hosts until the operator helps. It takes no slot in a token of size 1 or 2, and with
//     TLS it only occupies an address, for good. Without TLS, hosts are given a size and restarted when it appears with the
//     ID of the real cluster.
package raftsim
