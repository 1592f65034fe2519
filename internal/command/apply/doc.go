// Package apply passes the decision of package start to etcd. It has the two implementations of start.Destination: Unit
// writes a drop-in for the command apply, and Output prints for elastic-etcd without a command. It also has what apply
// does in etcd's unit before and after the decision.
//
// These terms recur:
//   - The generator is the systemd generator of elastic-etcd, which adds apply to the unit of a configured host. Such a
//     unit is "wired". The gate is apply --gate, the ExecCondition= that it adds.
//   - A hook is "elastic-etcd apply" in a command that the operator has added to etcd's unit, such as an ExecStartPre=,
//     or in a oneshot unit that precedes it. Its flags configure the host, so it records them for the other commands.
//   - The runner is the unit in which apply runs before etcd: etcd's own, or such a oneshot.
//   - The backstop is a last ExecStartPre= for a unit that may skip apply, or ignore its exit status. It keeps an etcd
//     without data down, unless apply has left a permit below /run.
//   - A refusal is a failure that no retry can cure. apply then "keeps the unit down" with a drop-in that stops systemd
//     from restarting it. The next start removes that drop-in.
//   - The scope (hookstate.Scope) says which timers a hook starts: all, only the one that renews the certificates, or
//     none.
//
// systemd sees a new drop-in only after a reload, and may limit the rate of reloads. So most steps only note in the
// etcdunit.Target that a reload is needed, and a later step does it.
package apply
