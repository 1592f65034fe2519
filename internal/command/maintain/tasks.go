package maintain

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/joiner"
)

// task is one kind of maintenance. It makes a simple write with Run.Change. Otherwise it reports each action with
// Run.RecordAction, and has to make sure that it changes nothing in a dry run.
type task struct {
	name   string // appears in the JSON output, so it never changes
	do     func(context.Context, *Run) error
	needs  needs // if one is not met, the task is skipped, which is not a failure
	urgent bool  // it also runs during a long defragmentation; see runUrgentTasks
	renews bool  // see Run.OnlyRenews
}

// tasks run in this sequence. If one fails, the following ones still run. testdata/states.txt shows what they do
// without a quorum, under an alarm, and in other states.
var tasks = []task{
	// These need nothing, because an expired certificate may be the reason why etcd is down.
	{name: "rotation", do: chooseSecret, renews: true},
	{name: "certificates", do: renewCertificates, urgent: true, renews: true},

	// If the data is a copy of a member's, or has another history than the cluster, the run ends here.
	{name: "data", do: checkData, needs: needs{observation}},

	// It comes before all tasks that write to a cluster which should not run.
	{name: "restored", do: stopBesideRestore, needs: needs{observation, systemd, runningEtcd}},
	// A sample matters most when there is no quorum.
	{name: "vitals", do: recordSample, needs: needs{observation, noDryRun}, urgent: true},

	// It writes to the bucket, and comes before the tasks that may wait for a quorum.
	{name: "heartbeat", do: writeHeartbeat, needs: needs{observation}},

	// It comes before the tasks that wait for the restart lock. etcd deletes keys under NOSPACE too.
	{name: "lock", do: releaseStaleLock, needs: needs{observation, systemd, quorum, usableKeys}},

	{name: "fsync", do: syncEarlierDefrag, needs: needs{runningEtcd}},

	// It comes before the tasks that may wait, and before "snapshot".
	{name: "keys", do: compareKeys, needs: needs{quorum, v3API}},

	// It is not skipped without a quorum, because it must warn that auth may still be off.
	{name: "auth", do: switchAuthOn},

	// It is not skipped under an alarm, so the run fails while the signature cannot be written.
	{name: "size", do: signSize, needs: needs{observation, ownMember}},

	// It updates this host's copy under an alarm or while its etcd is down too, because a setting may be the cause.
	{name: "settings", do: syncSettings, needs: needs{ownMember, quorum, usableKeys, soundKeys}},

	{name: "timeline", do: keepTimeline, needs: needs{ownMember, writable, v3API, soundKeys, noDryRun}},

	// For these, package joiner decides which state of the cluster is good enough. "learner" comes after "silence",
	// which records that the member to replace is unreachable.
	{name: "succession", do: signSuccession, needs: needs{observation}},
	{name: "silence", do: recordUnreachable, needs: needs{observation}, urgent: true},
	{name: "learner", do: promoteLearner, needs: needs{observation}},
	{name: "group", do: maintainGroup, needs: needs{observation}},

	{name: "note", do: publishHostInfo, needs: needs{ownMember, runningEtcd, writable, noDryRun}},

	// It writes only to this host's disk. The quorum proves that the member list is up to date.
	{name: "peers", do: recordPeers, needs: needs{ownMember, quorum, noDryRun}},

	{name: "readiness", do: publishReadiness, needs: needs{observation, ownMember, runningEtcd, writable, noDryRun}},

	// "endpoints", "hashes" and "defrag" are never skipped, because they must say what prevents the work that the operator has asked for.
	{name: "endpoints", do: writeEndpoints},
	{name: "hashes", do: compareHashes},
	// These two restart etcd, and the run ends there. "repair" follows "timeline", whose key it needs.
	{name: "repair", do: stopOutvotedMember, needs: needs{systemd, ownMember, runningEtcd, quorum, v3API}},
	{name: "wal", do: restartForNextWAL, needs: needs{systemd, ownMember, runningEtcd, quorum}},
	{name: "differences", do: reportDifferences, needs: needs{observation}},
	// Only a unit shows whether etcd's own settings turn compaction off.
	{name: "nospace", do: freeSpaceInTime, needs: needs{systemd, ownMember, runningEtcd, quorum, v3API}},
	{name: "defrag", do: defragment},

	// It comes after "defrag", which would otherwise wait for the snapshot. A full cluster needs backups too.
	{name: "snapshot", do: startSnapshot, needs: needs{systemd, ownMember, quorum}},

	// It may wait, so it comes after the tasks that need a fresh observation. It is not skipped under an alarm, so
	// the run fails if an election cannot be released.
	{name: "patroni", do: releaseElections, needs: needs{ownMember, quorum, usableKeys}},

	// It restarts etcd, so it comes after the tasks that need etcd. Without systemd, it asks the operator to do that.
	{name: "address", do: returnToAddress},

	// It restarts etcd too, with the copy that "settings" has stored.
	{name: "quota", do: raiseQuota, needs: needs{systemd, ownMember, runningEtcd, quorum}},

	// Such an etcd waits for a quorum that cannot come, and only its next start archives the data.
	{name: "bootstrap", do: restartAbandonedBootstrap, needs: needs{observation, systemd, runningEtcd}},

	// These are for an etcd that is down.
	{name: "rejoin", do: rejoin, needs: needs{observation, systemd}},
	{name: "start", do: reportSkippedStart, needs: needs{systemd}},

	// It comes last, because it runs until the operation is over.
	{name: "order", do: joinRollingOperation, needs: needs{observation}},
}

// need is a condition without which a task is skipped.
type need struct {
	what  string // completes "it needs" in the debug log
	isMet func(*Run) bool
}

type needs []need

// What a task can need of this host.
var (
	observation = need{"a successful observation", func(r *Run) bool {
		_, err := r.observation()
		return err == nil
	}}
	ownMember   = need{"the data of a current member", func(r *Run) bool { return r.status().Data == joiner.OwnMember }}
	runningEtcd = need{"a running etcd on this host", func(r *Run) bool { return r.observed().Disk.Running }}
	systemd     = need{"a systemd unit for etcd", func(r *Run) bool { return r.Unit != nil && r.Unit.Manager != nil }}

	// noDryRun is for routine writes. They are not reported, so a dry run has nothing to show.
	noDryRun = need{"a run without --dry-run", func(r *Run) bool { return !r.DryRun }}
)

// What a task can need of the cluster. writable includes quorum and usableKeys.
var (
	quorum     = need{"a quorum", func(r *Run) bool { return r.status().Quorum }}
	usableKeys = need{"access to the keys of elastic-etcd", func(r *Run) bool { return host.CanUseKeys(r.status().Cluster) }}
	writable   = need{"a cluster that accepts this host's writes", func(r *Run) bool { return host.IsWritable(r.status()) }}
	v3API      = need{"etcd's v3 API", func(r *Run) bool { return r.status().Cluster.API != "v2" }}

	// soundKeys is for a task that reconciles this host's copy of a key with what the leader returns.
	soundKeys = need{"the same keys on its member and on the leader", func(r *Run) bool {
		s, d := r.status(), r.divergence()
		return !d.Doubts(s.Cluster.Leader) && !d.Outvotes(s.Self)
	}}
)
