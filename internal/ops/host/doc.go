// Package host connects the decisions of package joiner to a real machine. joiner does no I/O, so this package does it
// on joiner's behalf. It has three parts:
//
//   - A Host has the settings and the connections of a command. Most commands begin by creating one.
//   - Its Scanner observes: it reads the data directory, queries the discovery sources, and probes the members.
//   - A World runs one decision of package joiner on a Host, and executes its steps.
//
// This package also waits for a conclusive status of the cluster, and turns it into an exit status. Package start has
// what only a start of etcd needs.
//
// The files of this package use these terms:
//   - The sources are the settings that lead to members. At most one of them can bootstrap a cluster
//     (Sources.Founding): a discovery token, at which hosts register, or a list of hosts. The others only supply
//     addresses to try, which are called hints.
//   - An observation is the result of one scan. Its Clusters are those that have answered with a quorum, and its Views
//     are the member lists of single members, with or without a quorum. joiner.StatusOf picks this host's cluster from
//     it. Callers ignore the second result, because a status for which no cluster was found has no members and no
//     quorum.
//   - A joiner.Plan is the next step of a decision, or its result. A refusal is final, and needs an operator. Other
//     failures are temporary, so the decision is tried again.
//   - The membership lock (joiner.Lock) is a key in etcd that allows one host to add or remove a member.
//   - The secret is a file that all hosts share. They derive from it the keys that sign records and, unless they have
//     certificates of their own, the CA. During a rotation a host has two secrets, until the cluster drops the old one.
//   - In a group, an auto-scaling group creates and destroys the hosts.
//   - Our etcd packages install several minor versions of etcd side by side. On a host that has them, each observation
//     selects the version that would start.
//   - maintain is the command that a timer runs once a minute.
package host
