// Package cli implements the command line. It defines the commands, their flags and their help, calls the packages that
// do the work (mainly those in internal/command and internal/ops), and turns the results into output and an exit
// status. Each command is in a file named cmd_NAME.go.
//
// Most commands take the same steps:
//
//   - A wrapper such as withWholeConfig adds the host's configuration to the flags and the variables (configured.go).
//   - A role, such as member or observer, resolves these options and the settings in etcd's unit into the command's
//     settings (settings.go).
//   - The connector opens the host with them (connect.go). A host.Host is the command's access to this machine and its
//     cluster, and an etcdunit.Target is etcd's systemd unit. Its Manager is nil if systemd was not asked.
//   - The command enters a Landlock sandbox (rights.go). That is permanent, so it first reads whatever the sandbox will
//     hide.
//   - It does its work, and prints the result (stdout.go). A joiner.Plan is one decision: a step, a wait or a refusal,
//     with its reason. Host.Finish logs the last plan, and returns an error with its exit status.
//
// An error from package exit carries the exit status. The two main ones are 75 (exit.NotNow: try again later) and 78
// (exit.Refused: needs an operator). exit.Silently is for a failure that has been reported already.
//
// The comments use these terms. docs/reference/glossary.md has more.
//
//   - The host's configuration consists of the files in /etc/elastic-etcd and similar directories, the kernel command
//     line, and the flags of a hook.
//   - A hook is "elastic-etcd apply" in a command that the operator has added to etcd's unit, such as ExecStartPre=.
//   - The gate is "elastic-etcd apply --gate" as the ExecCondition= of etcd's unit.
//   - The backstop is the last command before etcd. It keeps etcd from starting without data unless a hook has allowed
//     that.
//   - An unadopted host runs an etcd whose starts elastic-etcd does not decide. First aid is what the commands do for
//     such a host (firstaid.go).
//   - A group is an auto-scaling group, whose hosts have --group. They leave the cluster when they power off.
//   - A rolling operation, or rollout, is a restart, a change of settings, an upgrade or a rotation of the secret, on
//     one host at a time. It is started on the coordinating host, and maintain carries it out on each host.
//   - The cluster's settings are those that "config set" stores in etcd for all hosts.
//   - Patroni's election is held after a restore or a recovery, so that Patroni cannot promote a stale node. It is
//     released once all nodes have reported.
//
// # Add a flag
//
//  1. For one command: add a field to its type, such as statusCmd in cmd_status.go, and a flag with that field as
//     Destination. If only "apply" has the flag, add it to onlyApply in generator/wiring.go. List a switch that has a
//     variable, or that a hook can have, in internal/util/environ/switch.go.
//  2. For all commands: add one row to internal/config/settings/table.go, and its field to Options. The flag, its help,
//     its variable and its kernel parameter follow from the row. If commands read the file that it names, set
//     IsAccessFile, or the sandbox denies that.
//  3. If the decision depends on it, add a field to Policy in joiner/policy.go, and fill and check it in readPolicy in
//     internal/config/settings/policy.go. Check other global flags in internal/config/settings/settings.go. Reject a
//     value with exit.Usagef(...).About("flag-name"), so that the error names the line of the configuration.
//  4. Add a bad value to TestWrongUsage in cli. For a global flag, add one to TestBadConfiguration too, which checks
//     the line number.
//  5. Run "go test ./internal/cli -run TestReference -update", which writes docs/reference/commands.md.
//
// # Add a command
//
// Copy cmd_evict.go, and list it in "root" in app.go. Wrap its action in withReadableConfig if it changes nothing, and
// otherwise in withWholeConfig. Write its decision as a pure function, in joiner if it concerns membership, and execute
// it in a package below internal/command. Give its result the methods WriteText and Draw (see package screen), and
// print it with term.Result, which also handles "-o json". If habits.go has the command's name, remove it there. If the
// command needs a quorum, begin with host.AwaitQuorum. An open host.Host cannot be changed, so add a switch to its
// settings with role.with, or to host.Options. List the files that it may read and write in rights.go.
package cli
