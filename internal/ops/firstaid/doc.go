// Package firstaid helps on a host whose etcd has never been adopted, and may be too broken for that. To adopt a host
// is to give it a configuration of elastic-etcd, which from then on decides each start of its etcd.
//
// An unadopted host differs from a configured one in three ways. It has no settings of ours, so they are derived from
// etcd's unit (host.go). Nothing decides the start of its etcd, so "systemctl start" on an empty data directory can
// bootstrap a second cluster, and the usual advice is unsafe (diagnose.go). And recover and repair finish their work at
// the next start, so they first have to configure the host (configure.go).
//
// Package risk takes the troubles as findings. In the text of a step, a command stands in backquotes. The troubles
// rest on these facts from package joiner:
//
//   - Status.IsHealthy(m) means that a member is healthy or, without a quorum, that it answers.
//   - Health.Reached is the URL at which a member has answered this host, or "".
//   - Health.IsDisplaced means that an unrelated server has the member's address, and that the leader has no sign of
//     the member either.
//   - Seen.Disk describes this host's data directory. If Disk.Unread is not empty, it says why that was not read.
package firstaid
