// Package recover implements the command recover, which restarts a cluster that has permanently lost its quorum from
// the data of a surviving member.
//
// Package recovery makes the decisions, and does no I/O. This package reads the disk and probes the members for it, and
// executes the steps that it decides on.
//
// A survivor (recovery.Survivor) describes the data on one host. A plan chooses one survivor, and bars all other
// members from returning with their data. On the chosen host, the command copies the data, and writes the recovery
// record, a file with which the next start of etcd rewrites the data for a single member. Once etcd serves, the command
// writes the recovery marker ("mark"), a key that names the barred members. With several survivors, the operator runs
// recover collect, plan and apply. With one, RunAsSoleSurvivor does all of that.
//
// A host is "unadopted" if elastic-etcd does not decide the starts of its etcd. The command then installs a minimal
// configuration (firstaid.Config), because a plain start would ignore the recovery record.
//
// Old data could make Patroni promote a stale PostgreSQL node. So the start that recovers etcd edits Patroni's keys in
// such a way that no node takes over: it "holds" Patroni's election. Once the nodes have reported their WAL positions,
// a unit of elastic-etcd "releases" the election. This package only predicts those edits, to warn of them.
//
// In a joiner.Observation, Clusters has the member lists that a quorum has confirmed, and Views has the other answers.
// A sighting is what a probe has found at an address at which a former member may run.
package recover
