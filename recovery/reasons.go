package recovery

// The reasons why no plan can be made. docs/reference/recovery-details.md explains each.
const (
	// NoSurvivors: no file was given.
	NoSurvivors Reason = "no-survivors"
	// UnknownFormat: another version of elastic-etcd wrote the file.
	UnknownFormat Reason = "unknown-format"
	// FileDamaged: a file was changed or damaged after elastic-etcd wrote it.
	FileDamaged Reason = "file-damaged"
	// SeveralClusters: the files come from different clusters.
	SeveralClusters Reason = "several-clusters"
	// SameMember: two files describe the same member.
	SameMember Reason = "same-member"
	// TwoHistories: the logs of two survivors contradict each other.
	TwoHistories Reason = "two-histories"
	// MemberRemoved: the newest data belongs to a member that was removed.
	MemberRemoved Reason = "member-removed"
	// QuorumSurvives: the survivors form a quorum, so they only have to be started.
	QuorumSurvives Reason = "quorum-survives"
	// UnknownMember: --lost names a member that is not in the member list, or the name is ambiguous.
	UnknownMember Reason = "unknown-member"
	// NotLost: --lost names a member that has a survivor file.
	NotLost Reason = "not-lost"
	// MemberMissing: a member has no survivor file, and --lost does not name it.
	MemberMissing Reason = "member-missing"
	// NeverLed: the cluster never had a leader. The survivors have only the entries from the bootstrap.
	NeverLed Reason = "never-led"
	// OnlyLearner: the newest data belongs to a learner.
	OnlyLearner Reason = "only-learner"
)

// The reasons why recover collect cannot write a survivor file for a host.
const (
	// EtcdRuns: an etcd is using the data.
	EtcdRuns Reason = "etcd-runs"
	// NoData: the host has no etcd data.
	NoData Reason = "no-data"
	// DataUnreadable: the data is damaged, or cannot be read.
	DataUnreadable Reason = "data-unreadable"
)
