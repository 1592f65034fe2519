// Code generated from internal/tools/genreasons/catalogue.txt. DO NOT EDIT.

package joiner

// Reasons of the family "Fix this host's disk" in docs/reference/troubleshooting.md.
const (
	// The data directory is corrupt, truncated, incomplete or rolled back, and etcd would crash on it.
	DataDamaged Reason = "data-damaged"
	// This host has left its cluster with elastic-etcd leave, so its etcd stays off.
	HostLeft Reason = "host-left"
	// The disk of the data directory or the WAL directory is not mounted.
	DiskNotMounted Reason = "disk-not-mounted"
	// Another etcd runs on the data directory, and a second one would wait for its lock.
	DataInUse Reason = "data-in-use"
	// The data directory belongs to another cluster than the one that answers, or to an earlier one with the same ID.
	DataForeign Reason = "data-foreign"
	// A package started etcd when it was installed, and left the data of a single-member cluster at localhost.
	DataPackaged Reason = "data-packaged"
	// The member of this data directory runs at another address, so the disk was copied.
	DataElsewhere Reason = "data-elsewhere"
	// The data of this host has to be archived, and that is not possible.
	DataUnarchivable Reason = "data-unarchivable"
	// The cluster removed the member of this data directory, and the data must not be archived automatically.
	DataStale Reason = "data-stale"
	// The data directory is on a read-only file system.
	DataReadOnly Reason = "data-read-only"
	// There is no room for etcd's first WAL file, which takes 64 MB.
	DataNoSpace Reason = "data-no-space"
	// The decision could not be passed to etcd, or etcd could not start with it, so nothing is changed.
	AnswerUndeliverable Reason = "answer-undeliverable"
	// A step kept failing until the timeout (75), or in a way that no retry can fix (78).
	StepFailed Reason = "step-failed"
)

// Reasons of the family "Fix a name or address" in docs/reference/troubleshooting.md.
const (
	// This host would advertise an address that other hosts cannot reach.
	AdvertiseLoopback Reason = "advertise-loopback"
	// This host would advertise http among members that all use https, or the reverse.
	AdvertiseScheme Reason = "advertise-scheme"
	// A host name in the peer URLs of this host does not resolve.
	AdvertiseUnresolved Reason = "advertise-unresolved"
	// This host is still called localhost, and other new hosts would join under the same name.
	HostUnnamed Reason = "host-unnamed"
	// A running member or an initial member has the name of this host.
	NameInUse Reason = "name-in-use"
	// An etcd already runs at the peer URLs of this host.
	OwnURLsInUse Reason = "own-urls-in-use"
	// A running member has one of the peer URLs of this host.
	URLsInUse Reason = "urls-in-use"
	// Another member has a peer URL of this host.
	URLsHeld Reason = "urls-held"
	// A member or another initial member is listed at an address that other hosts cannot reach, or no peer port answers this host.
	MemberUndialable Reason = "member-undialable"
	// The peer URL of a member contains a comma, a quote or white space, which --initial-cluster cannot represent.
	MemberUnlistable Reason = "member-unlistable"
)

// Reasons of the family "Fix access" in docs/reference/troubleshooting.md.
const (
	// The cluster has authentication enabled, and no user is configured.
	AuthRequired Reason = "auth-required"
	// The user is unknown, its password is wrong, or it lacks the role root.
	AuthFailed Reason = "auth-failed"
	// TLS to the members fails, because of an unknown CA, a wrong name or a rejected client certificate.
	TLSFailed Reason = "tls-failed"
	// The members would reject the peer certificate of this host.
	PeerCertificate Reason = "peer-certificate"
)

// Reasons of the family "Find or bootstrap the cluster" in docs/reference/troubleshooting.md.
const (
	// This host has no data, and no source of members is given.
	NotConfigured Reason = "not-configured"
	// Members answer, but they have no quorum.
	ClusterNoQuorum Reason = "no-quorum"
	// No member answers.
	ClusterUnreachable Reason = "unreachable"
	// The sources of members lead to two clusters, and nothing says which one is meant.
	ClustersAmbiguous Reason = "clusters-ambiguous"
	// Two sets of hosts give contradicting member lists of one cluster.
	ListsDiffer Reason = "lists-differ"
	// The addresses of the initial members lead to a cluster that they did not form.
	ClusterForeign Reason = "cluster-foreign"
	// This host may bootstrap from a list, but also has other sources of members, such as --endpoints, or a record of former members that the list lacks.
	InitialMemberWatch Reason = "founder-watch"
	// Not all other listed hosts have shown that they have no data.
	InitialMembersUnproven Reason = "founders-unproven"
	// This host has no data, but has had a cluster.
	InitialMemberHasPast Reason = "founder-has-past"
	// Another cluster answers at the address of an initial member, or the listed hosts have different lists.
	InitialMembersDiffer Reason = "founders-differ"
	// The cluster is to be bootstrapped from a list, and this host is not in that list.
	InitialMemberNotListed Reason = "founder-not-listed"
	// This host is an initial member whose etcd may have run before, so it does not bootstrap again.
	InitialMemberLostDisk Reason = "founder-lost-disk"
)

// Reasons of the family "No safe or permitted change yet" in docs/reference/troubleshooting.md.
const (
	// The cluster has as many members as it may have, and none of them can be removed.
	ClusterFull Reason = "full"
	// A change of the membership is needed, and the strategy prepare makes none.
	NotPrepared Reason = "not-prepared"
	// This host was a member and lost its data, and the strategy never removes a member.
	FormerSelfKept Reason = "former-self-kept"
	// Another host is changing the membership, or holds the restart lock.
	JoinInFlight Reason = "join-in-flight"
	// The cluster already has a learner, which must become a voter first.
	LearnerInFlight Reason = "learner-in-flight"
	// A member may be dead, and this host must observe it for all of --dead-after under one leader to be sure.
	WatchMembers Reason = "watch-members"
	// Only the leader knows how much of the log each member has, and this host cannot read that from the leader.
	NoEvidence Reason = "no-evidence"
	// So few voters are healthy that the change could cost the quorum.
	QuorumAtRisk Reason = "quorum-at-risk"
	// A member accepts connections without answering, and a joining etcd before 3.6 would wait for it forever.
	MemberHangs Reason = "member-hangs"
	// The etcd of a member admits no new member while a voter is down, and the strategy add removes none.
	AddBlocked Reason = "add-blocked"
	// The cluster has one voter, and would stop serving from the moment when a second voter is added until that voter starts.
	OneToTwo Reason = "one-to-two"
	// The members hold different data, and etcd serves no client.
	AlarmCorrupt Reason = "alarm-corrupt"
	// The members have different keys.
	MembersDiffer Reason = "members-differ"
)

// Reasons of the family "Versions" in docs/reference/troubleshooting.md.
const (
	// The etcd of this host is too new or too old for the cluster.
	VersionSkew Reason = "version-skew"
	// The version of this host's etcd is unknown.
	VersionUnknown Reason = "version-unknown"
	// The cluster has not agreed on a version yet, or no member reports it.
	VersionUndecided Reason = "version-undecided"
	// A downgrade of the cluster is in progress, so no host may join.
	VersionDowngrade Reason = "version-downgrade"
	// This start or join would trigger a known defect of etcd.
	EtcdDefect Reason = "etcd-defect"
	// --learner=always is given, and the cluster is older than 3.4.
	NoLearners Reason = "no-learners"
)

// Reasons of the family "After a recovery" in docs/reference/troubleshooting.md.
const (
	// The cluster was recovered from another member's data, and this host still has the old data.
	RecoveredWithoutUs Reason = "recovered-without-us"
	// Two members were recovered or restored separately, and each serves alone.
	RecoveredTwice Reason = "recovered-twice"
	// The cluster may have been recovered or restored without this host, and this host cannot read the recovery marker that would say so.
	RecoveryUnclear Reason = "recovery-unclear"
	// A recovery plan is confirmed on this host, but other old members run.
	RecoveryNotLost Reason = "recovery-not-lost"
	// recover collect has read the data of this host, and no quorum answers.
	RecoveryPending Reason = "recovery-pending"
	// The cluster was recovered on one host, and takes no writes until recover has finished there.
	RecoveryUnfinished Reason = "recovery-unfinished"
)

// Reasons of the family "A command declined" in docs/reference/troubleshooting.md.
const (
	// No etcd has started on the data directory yet, or it does not answer at its new address yet.
	PromoteNotStarted Reason = "promote-not-started"
	// The cluster does not list the member of this host.
	PromoteNotMember Reason = "promote-not-member"
	// The learner has not caught up with the leader's log yet.
	PromoteBehind Reason = "promote-behind"
	// There is no free slot for the learner among the voters.
	PromoteFull Reason = "promote-full"
	// This host is the last voter.
	LeaveLast Reason = "leave-last"
	// It is unclear which member belongs to this host.
	LeaveUnclear Reason = "leave-unclear"
	// The member is not dead, and evict removes only dead members.
	EvictAlive Reason = "evict-alive"
	// No member has the given name or ID.
	EvictUnknown Reason = "evict-unknown"
	// Several members have the given name.
	EvictAmbiguous Reason = "evict-ambiguous"
	// The etcd of this host must not stop, and waiting does not help.
	HoldRefused Reason = "hold-refused"
	// The member of this host is not defragmented, and the message says why.
	DefragRefused Reason = "defrag-refused"
	// An etcd runs on the data directory, and repair knows no unit with which it could stop and start it.
	RepairRunning Reason = "repair-running"
	// --members names only members of other hosts.
	RepairOtherHost Reason = "repair-other-host"
	// Without --yes, repair only shows what it would do.
	RepairUnasked Reason = "repair-unasked"
	// An etcd of the former cluster runs or may run, here or elsewhere, so restore does not create a new cluster.
	RestoreRunning Reason = "restore-running"
	// This host has data, which restore archives only with --yes.
	RestoreUnasked Reason = "restore-unasked"
)

// Reasons of the family "Progress, nothing to do" in docs/reference/troubleshooting.md.
const (
	// The cluster lists this host's member, so etcd starts on its data.
	ResumeMember Reason = "resume-member"
	// An etcd already runs on the data directory, so nothing is changed.
	ResumeRunning Reason = "resume-running"
	// No quorum confirms this host's membership, so etcd starts on its data and learns from its peers whether it is still a member.
	ResumeUnconfirmed Reason = "resume-unconfirmed"
	// The cluster removed the member of this data directory, so the data is archived and this host joins as a new member.
	DataRemoved Reason = "data-removed"
	// This host has new peer URLs, so its entry is updated.
	DataMoved Reason = "data-moved"
	// An operator has confirmed a recovery plan, so this host becomes the only member of the cluster.
	RecoveryForced Reason = "recovery-forced"
	// The cluster has room, so this host is added as a voter or as a learner.
	RoomToJoin Reason = "room"
	// This host is added as a learner beside a dead voter, which is removed when this host has caught up.
	RoomToReplace Reason = "room-to-replace"
	// The cluster lists an entry for this host that never ran, so etcd starts as that member.
	JoinListed Reason = "join-listed"
	// This host takes the membership lock, so that other hosts wait while it changes the membership.
	LockClaim Reason = "intent-claim"
	// This host is not done yet, so it renews the membership lock.
	LockRenew Reason = "intent-renew"
	// This host releases the membership lock, so other hosts may change the membership.
	LockRelease Reason = "intent-release"
	// A join has finished, so its record in the cluster is deleted.
	JoinOver Reason = "join-over"
	// After this removal one more failure would cost the quorum, so this host first saves a snapshot.
	SnapshotFirst Reason = "snapshot-first"
	// The cluster is full and this member is dead, so a new host takes its place.
	FullDead Reason = "full-dead"
	// The member is dead, and the strategy prune removes every dead member.
	PruneDead Reason = "prune-dead"
	// The member is dead and neither answers nor refuses connections, so a joining etcd would wait for it.
	HangingDead Reason = "hanging-dead"
	// No host can be added beside this dead voter, because the quorum would be at risk or etcd would refuse.
	BlockingDead Reason = "blocking-dead"
	// A dead learner is removed to make room for this host, because etcd permits one learner at a time.
	LearnerDead Reason = "learner-dead"
	// A learner has caught up and its host does not promote it, so this host promotes it before it joins.
	LearnerLeft Reason = "learner-left"
	// This host was a member and lost its data, so its old entry is removed and it joins as a new member.
	FormerSelf Reason = "former-self"
	// An entry that never started holds some of the peer URLs of this host.
	EntryMismatch Reason = "entry-mismatch"
	// This host can be an initial member, so it writes a bootstrap record, which proves that its etcd has never run.
	InitialMemberRecord Reason = "founder-record"
	// This host's etcd has begun a bootstrap that cannot succeed, so its data is archived, and the bootstrap begins again.
	BootstrapAbandoned Reason = "bootstrap-abandoned"
	// All initial members are known, so etcd starts with initial-cluster-state=new.
	Found Reason = "found"
	// The learner has caught up, and becomes a voter.
	PromoteReady Reason = "promote-ready"
	// The learner has caught up, so the dead member whose place it takes is removed.
	PromoteReplaced Reason = "promote-replaced"
	// The member started at a new address while no quorum answered, so its entry is updated.
	PromoteMoved Reason = "promote-moved"
	// The member of this host is a voter.
	PromoteDone Reason = "promote-done"
	// This host's member is the leader, so it transfers the leadership first.
	LeaveLeader Reason = "leave-leader"
	// The member of this host is removed, and its etcd exits by itself.
	LeaveMember Reason = "leave-member"
	// This host is not a member.
	LeaveDone Reason = "leave-done"
	// A dead member is removed, and no host takes its place.
	EvictDead Reason = "evict-dead"
	// The members are removed, or none is dead.
	EvictDone Reason = "evict-done"
	// This host holds the restart lock, so its etcd may stop now, and no other may.
	HoldDone Reason = "hold-done"
	// The member of this host is defragmented now, or no defragmentation is due.
	DefragDone Reason = "defrag-done"
	// Another version of etcd may run on this host now.
	UpgradeReady Reason = "upgrade-ready"
	// The etcd of this host already runs the new version.
	UpgradeDone Reason = "upgrade-done"
	// repair --yes archives the data of this host.
	Repair Reason = "repair"
	// The data directory holds no old data.
	RepairDone Reason = "repair-done"
	// The snapshot is restored, after any data of this host has been archived.
	Restore Reason = "restore"
	// The restored cluster is ready to start.
	RestoreDone Reason = "restore-done"
)

// Reasons of the family "Other sources of members" in docs/reference/troubleshooting.md.
const (
	// The discovery service, the bucket of the token, or the HTTP proxy that the message names, does not answer.
	DiscoveryDown Reason = "discovery-unreachable"
	// The discovery service denies this host access, or TLS to it fails.
	DiscoveryRefused Reason = "discovery-refused"
	// The discovery service does not know the token, which is misspelled, deleted or expired.
	DiscoveryMissing Reason = "discovery-token-unknown"
	// An initial member's registration or list entry is invalid, but still occupies a slot.
	DiscoveryInvalid Reason = "discovery-entry-invalid"
	// The cluster cannot be bootstrapped before all initial members have registered.
	InitialMembersMissing Reason = "founders-missing"
	// The discovery service has lost a registration of this host that it had acknowledged.
	RegistrationLost Reason = "registration-lost"
	// This host registers with the discovery service.
	InitialMemberRegister Reason = "founder-register"
)
