// Package secretrotate implements the command secret rotate, which replaces the cluster's secret in three rolling
// operations. Rotator runs on the coordinating host, and Handler on every host. Package rotation decides which step
// comes next, and package rolloutexec runs it on the hosts. A secret that only signs takes two operations: see
// signing.go.
//
// In a rolling operation, the command asks all hosts for a task, and maintain executes it on one host at a time. The
// three tasks make every member trust the CAs of both secrets, sign with the new secret (use a certificate from its
// CA), and drop the old one. They run in a session, during which no other command can begin an operation.
//
// The package also implements the commands that read or edit the secret file.
//
// The secret file has one secret, or two during a rotation. Each is known by an ID, and a host derives a CA from it.
// The host trusts the CAs of all secrets in the file, and prefers the first one for its certificates. The cluster and
// each host record the secrets that were dropped, so that an old copy of the file cannot bring one back. In an adopted
// cluster that keeps its own TLS settings, the secret "only signs": it issues no certificates, and serves for the
// signatures on what elastic-etcd stores.
//
// A hook is "elastic-etcd apply" in a command that the operator has added to etcd's unit, such as an ExecStartPre=, or
// in a oneshot unit that precedes it. It may get the secret from a source that other commands cannot read, and then
// makes a copy at each start. An edit of that copy would not last, so it is refused.
package secretrotate
