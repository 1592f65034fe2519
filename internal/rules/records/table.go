package records

import "github.com/sttts/elastic-etcd/joiner"

// Membership. Package joiner is public, and defines the names that it needs.
var (
	MembershipLock = row(&Record{
		Name:       joiner.LockKey,
		Writer:     "any host",
		Content:    "the [membership lock](../internals/strategies.md#one-host-at-a-time), which is also the defragmentation lock",
		Leased:     true,
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Dropped,
		Removal:    Stays,
	})
	PendingJoin = row(&Record{
		Name:       joiner.PendingJoinKey,
		Writer:     "`apply`",
		Content:    "the record of an unfinished join",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Dropped,
		Removal:    Stays,
	})
	Evicted = row(&Record{
		Name:       Prefix + "evicted",
		Writer:     "any host",
		Content:    "the IDs of the last 16 members that were removed as dead but may only be paused, separated by spaces",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Kept,
		Removal:    Stays,
	})
	DownSince = row(&Record{
		Name:       joiner.DownRecordKeys,
		Writer:     "`maintain`",
		Content:    "[since when a member has been down](../internals/strategies.md#down-since-records)",
		Leased:     true,
		Signatures: AnySecret,
		Deletion:   BackByMaintain,
		Restore:    Kept,
		Rotation:   SignedNextTime,
		Removal:    PrunedByMaintain,
	})
	Size = row(&Record{
		Name:       joiner.SizeKey,
		Writer:     "`resize`",
		Content:    "the cluster's size ([sample](../../internal/rules/rollout/testdata/size.json))",
		Signatures: AnySecret,
		Kind:       "size",
		Deletion:   BackWithTimeline,
		Restore:    Renewed,
		Rotation:   SignedAgain,
		Removal:    Stays,
	})
	EmptyHost = row(&Record{
		Place:  NotStored,
		Writer: "`apply`",
		Content: "the proof that [a listed host is empty](../internals/strategies.md#a-bootstrap-from-a-list)" +
			" ([sample](../../internal/rules/emptyproof/testdata/proof-2.json))",
		Signatures: EachSecret,
		Kind:       "empty-host",
	})
)

// Settings and secrets.
var (
	Settings = row(&Record{
		Name:       Prefix + "settings",
		Writer:     "`config`",
		Content:    "the cluster's settings ([sample](../../internal/rules/clusterconf/testdata/record-1.json))",
		Signatures: EachOnMembers,
		Kind:       "settings",
		Deletion:   BackByMaintain,
		Restore:    Renewed,
		Rotation:   SignedAgain,
		Removal:    Stays,
	})
	HostSettings = row(&Record{
		Name:       Prefix + "settings/",
		Writer:     "`maintain`",
		Content:    "each host's report of its values ([sample](../../internal/rules/clusterconf/testdata/report-1.json))",
		Signatures: AnySecret,
		Kind:       "host-settings",
		Deletion:   BackByMaintain,
		Restore:    Kept,
		Rotation:   SignedAgain,
		Removal:    PrunedByMaintain,
	})
	DroppedSecrets = row(&Record{
		Name:   Prefix + "dropped",
		Writer: "`maintain`",
		Content: "the last 50 dropped secrets " +
			"([sample](../../internal/rules/rotation/testdata/dropped.json)), " +
			"and the one that a rotation is [`retiring`](../../internal/rules/rotation/testdata/retiring.json)",
		Signatures: AnySecret,
		Kind:       "dropped",
		Deletion:   BackByMaintain,
		Restore:    Kept,
		Rotation:   SignedAgain,
		Removal:    Stays,
	})
	Auth = row(&Record{
		Name:       Prefix + "auth",
		Writer:     "any host",
		Content:    "that auth was enabled or declined",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Kept,
		Removal:    Stays,
	})
)

// Restarts and rolling operations.
var (
	RestartLock = row(&Record{
		Name:       joiner.RestartLockKey,
		Writer:     "any host",
		Content:    "the restart lock ([sample](../../internal/adapter/etcdapi/testdata/hold-1.json))",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Dropped,
		Removal:    Stays,
	})
	AwaitedNodes = row(&Record{
		Name:       Prefix + "awaited-nodes",
		Writer:     "`hold`",
		Content:    "the [Patroni nodes that a reboot waits for](../restart.md#reboots-beside-postgresql) ([sample](../../internal/ops/restart/testdata/awaited-nodes-1.json))",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Dropped,
		Removal:    Stays,
	})
	Served = row(&Record{
		Name:       Prefix + "served/",
		Writer:     "`restart`",
		Content:    "the client endpoints that a member served before its restart ([sample](../../internal/etcd/serving/testdata/record-1.json))",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Kept,
		Removal:    Stays,
	})
	Order = row(&Record{
		Name:       Prefix + "order/current",
		Writer:     "the coordinator",
		Content:    "the current rolling operation ([sample](../../internal/rules/rollout/testdata/order-1.json))",
		Leased:     true,
		Signatures: EachSecret,
		Kind:       "order",
		Deletion:   BackByWriter,
		Restore:    Kept,
		Rotation:   SignedNextTime,
		Removal:    Stays,
	})
	Unfinished = row(&Record{
		Name:       Prefix + "order/unfinished",
		Writer:     "the coordinator",
		Content:    "a rolling operation that was not completed",
		Signatures: EachSecret,
		Kind:       "unfinished",
		Deletion:   Lost,
		Restore:    Kept,
		Rotation:   SignedNextTime,
		Removal:    Stays,
	})
	OrderReport = row(&Record{
		Name:       Prefix + "order/",
		Writer:     "`maintain`",
		Content:    "each host's progress in the current one ([sample](../../internal/rules/rollout/testdata/report-1.json))",
		Leased:     true,
		Signatures: EachSecret,
		Kind:       "report",
		Deletion:   BackByWriter,
		Restore:    Kept,
		Rotation:   SignedNextTime,
		Removal:    Stays,
	})
	Readiness = row(&Record{
		Name:   Prefix + "readiness/",
		Writer: "`maintain`",
		Content: "whether the members of a group are ready for the next minor version " +
			"([sample](../../internal/rules/rollout/testdata/readiness-1.json))",
		Leased:     true,
		Signatures: AnySecret,
		Kind:       "readiness",
		Deletion:   BackByMaintain,
		Restore:    Kept,
		Rotation:   SignedNextTime,
		Removal:    Stays,
	})
)

// Health.
var (
	HostInfo = row(&Record{
		Name:   Prefix + "hosts/",
		Writer: "`maintain`",
		Content: "each host's version, settings and state, and the snapshots that it finds " +
			"([sample](../../internal/state/backup/testdata/report-window.json))",
		Signatures: Unsigned,
		Deletion:   BackByMaintain,
		Restore:    Kept,
		Removal:    PrunedByMaintain,
	})
	Incidents = row(&Record{
		Name:       Prefix + "incidents/",
		Writer:     "`maintain`",
		Content:    "health samples of incidents (at most 300 keys)",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Kept,
		Removal:    Stays,
	})
	Hashes = row(&Record{
		Name:       Prefix + "hashes",
		Writer:     "`maintain`",
		Content:    "which members' data differs, and when the hashes were compared",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Kept,
		Removal:    Stays,
	})
	Healed = row(&Record{
		Name:       Prefix + "healed/",
		Writer:     "a host that has fixed something by itself",
		Content:    "its last event of each kind ([sample](../../internal/state/healing/testdata/event-1.json))",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Kept,
		Removal:    Stays,
	})
	Commands = row(&Record{
		Name:       Prefix + "commands/",
		Writer:     "each command that changes the cluster",
		Content:    "the last 200 of them, for `doctor` ([sample](../../internal/state/commandlog/testdata/entry-1.json))",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Kept,
		Removal:    Stays,
	})
)

// Backups, restores and recoveries.
var (
	BackupHistory = row(&Record{
		Name:   Prefix + "backup",
		Writer: "`snapshot save`",
		Content: "that the cluster has had uploads and encryption, and the last success of its upload program " +
			"([sample](../../internal/state/backup/testdata/history-1.json))",
		Signatures: Unsigned,
		Deletion:   BackBySnapshot,
		Restore:    Kept,
		Removal:    Stays,
	})
	GroupSnapshot = row(&Record{
		Name:       Prefix + "snapshot",
		Writer:     "`snapshot save`",
		Content:    "the last snapshot of a group ([sample](../../internal/state/backup/testdata/record-1.json))",
		Signatures: Unsigned,
		Deletion:   BackBySnapshot,
		Restore:    Kept,
		Removal:    Stays,
	})
	FailedUploads = row(&Record{
		Name:       Prefix + "failed-uploads/",
		Writer:     "`snapshot save`",
		Content:    "the members whose last upload failed ([sample](../../internal/state/backup/testdata/failure-1.json))",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Kept,
		Removal:    PrunedByUpload,
	})
	Timeline = row(&Record{
		Name:   Prefix + "timeline",
		Writer: "any host",
		Content: "the [timeline](recovery-details.md#which-snapshot-is-the-latest) of the data " +
			"([sample](../../internal/state/backup/testdata/timeline-1.json))",
		Signatures: Unsigned,
		Deletion:   BackByMaintain,
		Restore:    Renewed,
		Removal:    Stays,
	})
	Recovered = row(&Record{
		Name:       joiner.RecoveryMarkerKey,
		Writer:     "`recover`",
		Content:    "the members that a recovery has left behind",
		Signatures: Unsigned,
		Deletion:   BackWithTimeline,
		Restore:    Kept,
		Removal:    Stays,
	})
	Restored = row(&Record{
		Name:       joiner.RestoredKeys,
		Writer:     "`restore`",
		Content:    "the members that a restore has left behind",
		Signatures: AnySecret,
		Deletion:   BackWithTimeline,
		Restore:    Renewed,
		Rotation:   SignedAgain,
		Removal:    Stays,
	})
	Elections = row(&Record{
		Name:   Prefix + "elections",
		Writer: "`restore`, `recover`",
		Content: "the scopes of Patroni whose election is held " +
			"([sample](../../internal/ops/elections/testdata/index-1.json)). " +
			"Their key `status` lists the known nodes " +
			"([sample](../../internal/ops/elections/testdata/status-1.json))",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Kept,
		Removal:    Stays,
	})
	Undo = row(&Record{
		Name:       Prefix + "undo/",
		Writer:     "`restore --keys`",
		Content:    "the keys that it has written in the last week ([sample](../../internal/command/restorekeys/testdata/undo-1.json))",
		Leased:     true,
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Kept,
		Removal:    Stays,
	})
	WriteTest = row(&Record{
		Name:       Prefix + "write-test",
		Writer:     "`recover --lost`",
		Content:    "nothing, and is deleted at once",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Kept,
		Removal:    Stays,
	})
)

// The objects below the URL of a bucket.
var (
	Token = row(&Record{
		Place:      Bucket,
		Name:       "token.json",
		Writer:     "any host",
		Content:    "the registrations",
		Signatures: Unsigned,
		Deletion:   BackByMaintain,
		Restore:    Kept,
		Removal:    Stays,
	})
	Heartbeat = row(&Record{
		Place:      Bucket,
		Name:       "cluster.json",
		Writer:     "`maintain`",
		Content:    "the cluster's heartbeat ([sample](../../internal/rules/buckettoken/testdata/cluster-1.json))",
		Signatures: AnySecret,
		Kind:       "cluster",
		Deletion:   BackByMaintain,
		Restore:    Kept,
		Rotation:   SignedAgain,
		Removal:    Stays,
	})
	Manifest = row(&Record{
		Place:      Bucket,
		Name:       ".json",
		Glob:       "snapshots/*.json",
		Writer:     "`snapshot save`",
		Content:    "a snapshot's manifest ([sample](../../internal/state/backup/testdata/manifest-1.json))",
		Signatures: AnySecret,
		Kind:       "snapshot",
		Deletion:   Lost,
		Restore:    Kept,
		Rotation:   KeepsOldSecret,
		Removal:    Stays,
	})
	Snapshots = row(&Record{
		Place:      Bucket,
		Name:       "snapshots",
		Glob:       "snapshots/etcd-*",
		Writer:     "`snapshot save`",
		Content:    "a snapshot",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Kept,
		Removal:    Stays,
	})
	Fork = row(&Record{
		Place:      Bucket,
		Name:       ".fork-",
		Glob:       "snapshots/.fork-*",
		Writer:     "`restore`",
		Content:    "the timeline that it has started ([sample](../../internal/state/backup/testdata/fork-1.json))",
		Signatures: AnySecret,
		Kind:       "fork",
		Deletion:   Lost,
		Restore:    Renewed,
		Rotation:   KeepsOldSecret,
		Removal:    Stays,
	})
	Ring = row(&Record{
		Place:      Bucket,
		Name:       "frequent",
		Glob:       "snapshots/frequent/*.db.*",
		Writer:     "any host",
		Content:    "frequent snapshots and their manifests",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Kept,
		Removal:    Stays,
	})
	RingIndex = row(&Record{
		Place:      Bucket,
		Name:       ".index",
		Glob:       "snapshots/frequent/*.index",
		Writer:     "any host",
		Content:    "the index of each ring, and that of its segments",
		Signatures: Unsigned,
		Deletion:   BackBySnapshot,
		Restore:    Kept,
		Removal:    Stays,
	})
	Segment = row(&Record{
		Place:      Bucket,
		Name:       ".changes",
		Glob:       "snapshots/frequent/*.changes.age",
		Writer:     "any host",
		Content:    "a segment with the changes between frequent snapshots",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Kept,
		Removal:    Stays,
	})
	SegmentManifest = row(&Record{
		Place:      Bucket,
		Name:       ".manifest",
		Glob:       "snapshots/frequent/*.manifest",
		Writer:     "any host",
		Content:    "a segment's manifest",
		Signatures: AnySecret,
		Kind:       "changes",
		Deletion:   Lost,
		Restore:    Kept,
		Rotation:   KeepsOldSecret,
		Removal:    Stays,
	})
	RebuiltSnapshot = row(&Record{
		Place:  Bucket,
		Name:   "rebuilt",
		Glob:   "snapshots/rebuilt/*",
		Writer: "`restore --remote`",
		Content: "a snapshot with its changes, or the keys of Patroni and the settings from a later backup" +
			" ([sample](../../internal/ops/restore/testdata/newer-1.json)), until the restore ends",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Kept,
		Removal:    Stays,
	})
	RestoreOffer = row(&Record{
		Place:      Bucket,
		Name:       "offers",
		Glob:       "offers/*.json",
		Writer:     "a waiting host",
		Content:    "its offer to restore ([sample](../../internal/rules/remoterestore/testdata/offer-1.json))",
		Signatures: AnySecret,
		Kind:       "restore-offer",
		Deletion:   BackByWriter,
		Restore:    Kept,
		Rotation:   SignedNextTime,
		Removal:    Stays,
	})
	RestoreRequest = row(&Record{
		Place:      Bucket,
		Name:       "restore.json",
		Writer:     "`restore --remote`",
		Content:    "its request ([sample](../../internal/rules/remoterestore/testdata/request-1.json))",
		Signatures: AnySecret,
		Kind:       "restore-request",
		Deletion:   Lost,
		Restore:    Kept,
		Rotation:   SignedNextTime,
		Removal:    Stays,
	})
	RestoreReport = row(&Record{
		Place:      Bucket,
		Name:       "reports",
		Glob:       "reports/*.json",
		Writer:     "the restoring host",
		Content:    "its encrypted warnings",
		Signatures: Unsigned,
		Deletion:   Lost,
		Restore:    Kept,
		Removal:    Stays,
	})
)
