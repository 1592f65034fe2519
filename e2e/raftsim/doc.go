// Package raftsim runs the decisions of elastic-etcd on clusters of real raft nodes, in
// virtual time. Each member is a go.etcd.io/raft node with a log and snapshots. The
// membership rules are those that etcd exports, and admit.go has the few that it does not.
// Hosts run joiner.Run, operators recover clusters by package recovery, members fail,
// messages are lost, and a client writes.
//
// A script says what happens in a history. The same script gives the same history. Each host,
// operator and client is a coroutine, and only one of them acts at a time. Time passes only when
// all of them wait, and jumps over ticks in which nothing happens (clock.run). So nothing here
// has a lock.
//
// # What happens in a history
//
// Hosts found a cluster with a token or a list, join, wait as spares, move, reboot, upgrade and
// leave. Some have a full disk, another etcd, wrong settings, no size, the name of a member, or
// old addresses. Operators add a voter by hand, evict, repair, recover a lost quorum and restore
// a snapshot. Servers and runs are killed, servers freeze, disks are lost, links break, the
// network splits, firewalls reject new inbound connections, clocks drift,
// messages are lost or late, and a liar answers. The timer of
// maintain records silent members, and records turn up that are stale, restored, copied to an old
// lease or wrongly signed. In a quarter of the histories, etcd admits every change.
//
// Operators type restart --all, by the rules of package rollout, while commands are interrupted or
// killed, hosts lose their power, leases outlive their command, and old orders are replayed. They also
// type resize, while the files of the hosts say less or more, and sizes are forged.
//
// The hosts of a group power off: one, two or all at once, also while another host joins. Some boot
// again, and the others are terminated. A host is only terminated if the cluster can spare its disk.
// In a group, maintain also evicts dead members and updates the token.
//
// # What is checked
//
//   - No change leaves fewer healthy voters than a quorum, or more voters than the size. A change
//     is judged only if no server failed after its host began to probe, because the host cannot
//     have seen that.
//   - No member stops or leaves if the other voters cannot form a quorum with each other, and its
//     host can know that.
//   - No member is removed that followed the log within -dead-after.
//   - One token has one cluster, and all members apply the same entries.
//   - The client's reads are linearizable. Acknowledged writes stay, except those that a recovery
//     or a restore gives up.
//   - No host archives a member's data unasked, and no raft node panics.
//   - No host starts on data that could form the old cluster again, if a quorum of a recovered
//     cluster has answered it from an address that it can trust.
//   - No host is refused for good because its member runs elsewhere, unless a liar or a problem
//     of that host is the cause.
//   - An order stops no member while another that it has stopped is down, and breaks no quorum unless
//     the operator has accepted that. No host obeys one twice, or after a recovery or a restore.
//   - Within 20 minutes of the last fault, all runs have ended and the cluster has all its voters.
//
// An operator helps with the last rule. It boots hosts that are down, takes spare hosts away, and
// later runs repair, evict and promote, and moves data from before a restore away. The rule does
// not apply if the event "ruin" took disks regardless of the quorum, as in about 3% of histories.
//
// # Scripts
//
// A script is one line. In this one, a cluster of three loses a disk while the new host cannot
// reach the second server. ETCD=3.5 or ETCD=3.7 plays it on that version instead of 3.6:
//
//	make histories HISTORY='seed=1 size=3 0s:replace:0 0s:hide:1 20s:mend:0'
//
// Each event has a delay after the previous one, a name and a server. "#5" instead of a delay
// means the fifth step of the hosts. If a history breaks a rule, the test drops events and
// members for as long as the rule stays broken, and prints the command that repeats the rest.
// testdata/corpus.txt has scripts for rare situations, and testdata/reasons.txt one for each
// reason of the decision.
//
// # Searches
//
// Three of four scripts are random, with two to six events and one more that ends the faults.
// The fourth varies an earlier script that reached a new state, and has up to nine events. Here
// a state is a reason, together with what the host saw of its disk, the intent and each member.
//
// One random history in 32 is played in full. The others have "brisk" in their script, and save
// time in two ways. First, a waiting host probes again only when something has changed, or after
// 12 s, and the client rests too. Second, after its last fault a history ends early if it reaches
// a state from which four others of the search have gone on. That state has the role, disk and
// last reason of each host, but no times or logs. The leader must then have all acknowledged
// writes, but the remaining steps are neither played nor judged. More than half of the histories
// of a long search end this way. HISTORY= always plays to the end.
//
// "make histories" plays parts of 250,000 histories on all processors. Each part prints its
// seeds, rate and distinct states, and the reasons that it did not reach. The parts depend neither
// on each other nor on the machine, so SEED and COUNT can continue a search.
//
// # Whether the checks notice
//
// "make breaks BREAK='known failure'" removes five rules, one at a time, and a history must show
// the failure that each prevents. For example, if founders do not wait for each other, one token
// gets two clusters.
//
// # What is left out
//
//   - Each seed plays one order of messages. Heartbeats that would change nothing are skipped.
//   - Package etcdapi does not run. The hosts have their own copy of its checks right before a
//     change, such as the age of the evidence. No host is suspended, every real cluster can store
//     an intent, and a request that a frozen member has not read is lost.
//   - Package rolloutexec does not run either: order.go has a copy of its loops. The only verb is restart,
//     and there is one secret. A recovery or a restore takes more than ten seconds.
//   - Revision, index and term do not jump after a recovery or a restore.
//   - DNS misleads one host at most. There is no etcd 2.3, and no copied or rolled-back disks. Full disks,
//     certificates, packaged data and downgrades exist only in what a host sees. No TLS is spoken.
//   - There is one cluster, with the rules of one etcd version: an upgraded host only reports the
//     next minor version. One host at a time moves to another address.
//   - Hosts that a recovery left behind may take writes while it is under way. Afterwards the
//     operator keeps them down. It also ends a static list before a founder that has lost its
//     disk, and hears no member, could found again.
//   - A liar may hold hosts up until the operator helps. It takes no place in a token of size 1
//     or 2, and with TLS it only blocks an address. Without TLS, hosts are given a size and
//     restarted when it appears with the ID of the real cluster.
package raftsim
