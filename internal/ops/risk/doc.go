// Package risk checks a cluster for current problems and for conditions that may cause an outage, such as a member that
// is down, a nearly full disk or an expiring certificate. It is the one diagnosis of status, doctor and the metrics. Past
// faults are the subject of package incident.
//
// Gather reads the facts from the cluster and from this host. Find applies the rules to them, and is a pure function.
// AddedBy applies the same rules to a change of the settings, before it is made.
//
// Other commands use single rules through the functions whose names begin with Of. OwnHost explains why a host has no
// quorum, and how to get out of that.
//
// A remedy is built with advice.Of, which is like fmt.Sprintf, but takes the text in backquotes for a command, and
// quotes the arguments of that command for a shell. On says on which hosts the command is to be run, and If says under
// which condition.
//
// The rules use these terms:
//   - maintain is the command that a timer runs on each host once a minute. It publishes two keys in etcd: the host
//     info, with the host's state, and a report of the host's settings. The report is signed. The host info is not, so
//     any etcd client may have written it.
//   - The cluster's settings are those that config set stores in etcd. A host's own value takes precedence over them.
//   - The secret is a file that all hosts share. They derive from it the keys that sign records and, unless it only
//     signs, their certificates.
//   - A host gets its configuration from setup, from adopt (for an etcd that existed before), or from a hook. A hook is
//     a line in the operator's own unit that runs elastic-etcd apply before etcd, with the settings as its flags.
//   - In a group, an auto-scaling group creates and destroys the hosts.
//   - Besides its daily snapshots, a host may save frequent snapshots, and the changes between them. The restore window
//     is the period from which those can restore any revision. A timeline is the history of the data since a bootstrap,
//     a restore or a recovery.
//   - With --new or --bootstrap-when-empty, the listed hosts bootstrap a cluster by themselves if none of them has data, a
//     snapshot, or a record of a former membership.
//   - joiner.Status.IsHealthy reports whether a member is healthy or, without a quorum, whether it answers. In a member's
//     Health, Reached is the URL at which it has answered this host, and Following means that it has caught up with the
//     leader's log.
//   - In a joiner.Observation, Views has each member list that a single member has answered with, and Clusters has
//     those that a quorum has confirmed.
//
// # Add a risk to doctor
//
//  1. Add its Code to risk.go. It appears in JSON and in metrics, so programs will rely on it.
//  2. If the rule needs a new fact, add a field to Facts in facts.go, and fill it in Gather. Its zero value must cause
//     no risk, because any read can fail. A fact about every host belongs in hostinfo.Host: fill it in readHost in
//     hostinfo.go, and "maintain" publishes it. A fact about this host's next start belongs in Outlook, which
//     internal/command/doctor/ahead.go fills.
//  3. Write the rule as a pure function, like unlistedMembers in bootstrap.go, and list it in "rules". Use the urgency
//     Advice for a state that may be intended, because the others change the exit status. Build the remedy like a hint
//     (see package joiner).
//  4. "doctor" and "metrics" now report it. For "status", export a function like OfDivergence, and call it in
//     internal/command/status/status.go. If "config set" can cause the risk, GatherForChange and Facts.after in
//     change.go need its facts too.
//  5. Add a case with the risk and one without it to TestFind in risk_test.go, and a row to docs/reference/doctor.md,
//     which TestCodesAreDocumented requires.
package risk
