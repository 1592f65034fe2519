// Package restart restarts this host's etcd through systemd without endangering the cluster, and finds out whether a
// restart is needed. It checks that the next start will work, takes the restart lock, restarts the unit, and waits
// until the member is healthy and serves the same endpoints as before.
//
// Package joiner decides when etcd may stop. Package rolloutexec coordinates the restarts of all hosts.
//
// The restart lock is a key in etcd that lets one voter stop at a time. Under the alarm NOSPACE it cannot be written,
// so each voter gets a time slot by the clock instead. An endpoint is one API (gRPC, the JSON gateway or v2) at one
// client URL. A trial start runs a separate, isolated etcd with the next settings. In a rolling operation, the
// coordinator is the command, such as restart --all, that asks each host in turn to restart.
//
// The next start is the one that the unit's files and the host's configuration would lead to now. That configuration is
// either a file or a hook: a line in the operator's own unit that runs `elastic-etcd apply` before each start of etcd,
// and whose flags take the place of the file. maintain is the command that a timer runs on each host once a minute.
//
// If the hosts share a secret, a CA is derived from it, and issues etcd's certificates. Settings.Certs is nil on a host
// whose certificates do not come from a secret. During a rotation, a host has the CAs of more than one secret.
//
// A joiner.Observation is what this host has found on its disk and in the cluster. Its Disk.State is empty only if no
// observation was made.
package restart
