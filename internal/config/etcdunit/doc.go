// Package etcdunit represents the systemd unit that runs etcd. It reads the etcd settings from the unit, checks that
// root can trust them, and passes the result of a bootstrap or join decision to etcd by writing a drop-in. It talks to
// systemd through package generator.
//
// The command "elastic-etcd apply" runs before each start of etcd. Its decision is whether the host bootstraps a
// cluster, joins one, resumes from its data, waits or is refused. The drop-in with the resulting ETCD_ variables is in
// /run, and apply reloads systemd so that it takes effect in the start that is already in progress.
//
// The Wiring of a unit is the way in which it runs apply. These terms describe it:
//
//   - The gate is "apply --gate" in the ExecCondition= that our systemd generator adds to the unit of a host with a
//     configuration in /etc/elastic-etcd.
//   - A hook is apply in a command that the operator has added, such as ExecStartPre=. It may also be in a script, or
//     in a oneshot unit that etcd's unit pulls in. The runner is the unit in which apply runs.
//   - The backstop is a last ExecStartPre= for a unit whose scripts may ignore a failure of apply. It keeps etcd from
//     starting without data, unless apply has allowed this start by leaving a permit.
//
// Some names in package generator need a translation. Unit.Decision is the command line that runs elastic-etcd, and
// Unit.Prelude has all commands that precede etcd. Unit.Strangers describes the environment files that a user other
// than root can change, and Unit.OnlyRoots is the unit without them. A Slip is a likely syntax error in such a file or
// in any other environment file.
package etcdunit
