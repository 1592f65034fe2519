// Package trial lets etcd itself judge the settings of its next start, while the member keeps running. A trial start
// runs the same binary as the same user, as a new cluster of one.
//
// The caller may be in a sandbox that forbids namespaces, so systemd runs the command Command of this program in a
// transient unit, with a private network and a read-only file system. That process is the supervisor. It receives a
// plan through a socket, runs etcd on a file system in memory, and replies with the outcome. It exits as soon as the
// socket is closed, so nothing outlives a caller that is killed.
//
// Whatever the trial replaces is checked in another way:
//
//   - The data and WAL directories, log files, unix sockets and the host's ports: by a probe, in a second transient
//     unit that has the sandbox of etcd's unit.
//   - The host's addresses, and logs that lead to the journal's socket: by package startcheck.
//   - The data, the peer URLs and the initial cluster: by the caller's dry run of the decision.
//   - The election timeout: it is shortened only if it is valid.
//   - Certificates from the secret: the real start issues them again if necessary.
//
// A decision is the settings that say which member etcd is, and which cluster it joins. The secret is what the hosts of
// a cluster share to derive a CA from it, which issues etcd's certificates. Start.Unit.Execution describes the sandbox
// of etcd's unit. Its managed directories are those that systemd creates for the unit, as with StateDirectory=.
package trial
