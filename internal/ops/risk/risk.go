package risk

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/state/healing"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// Urgency says how soon a risk needs attention. Its values appear in JSON and in metrics.
type Urgency string

// The urgencies, the highest first.
const (
	Now    Urgency = "now"    // clients are affected, or the next fault will affect them
	Soon   Urgency = "soon"   // needs action, but not immediately
	Advice Urgency = "advice" // may be intended, so it does not change the exit status of doctor
)

// Code identifies a kind of risk. Its values appear in JSON and in metrics.
type Code string

// The codes. docs/reference/doctor.md describes them.
const (
	Unfinished        Code = "unfinished"
	FirstAid          Code = "first-aid"
	NoAccess          Code = "no-access"
	SeparateClusters  Code = "separate-clusters"
	NoQuorum          Code = "no-quorum"
	MemberDown        Code = "member-down"
	Unreachable       Code = "unreachable"
	LearnerStays      Code = "learner-stays"
	FirewallClosed    Code = "firewall-closed"
	FirewallUnchecked Code = "firewall-unchecked"
	PeersUnreachable  Code = "peers-unreachable"
	WrongClientURL    Code = "wrong-client-url"
	Alarm             Code = "alarm"
	HashesDiffer      Code = "hashes-differ"
	NearQuota         Code = "near-quota"
	DiskNearlyFull    Code = "disk-nearly-full"
	LeftArchives      Code = "left-archives"
	TooManyArchives   Code = "too-many-archives"
	CertificateEnds   Code = "certificate-ends"
	WrongCertificate  Code = "wrong-certificate"
	ClientExpired     Code = "client-expired"
	NeverCompacts     Code = "never-compacts"
	RetentionTooLong  Code = "retention-too-long"
	RequestLimitHigh  Code = "request-limit-too-high"
	EvenSize          Code = "even-size"
	SingleVoter       Code = "single-voter"
	AuthOff           Code = "auth-off"
	CertificateIsUser Code = "certificate-is-user"
	DroppedSecret     Code = "dropped-secret"
	GatewayDead       Code = "gateway-dead"
	StopsWithEtcd     Code = "stops-with-etcd"
	SlowSyncs         Code = "slow-syncs"
	ClocksApart       Code = "clocks-apart"
	TimeoutsTooShort  Code = "timeouts-too-short"
	TimeoutsDiffer    Code = "timeouts-differ"
	LeasesLengthened  Code = "leases-lengthened"
	SettingsDiffer    Code = "settings-differ"
	SettingsIgnored   Code = "settings-ignored"
	SecretsDiffer     Code = "secrets-differ"
	UnitDisabled      Code = "unit-disabled"
	TimerOff          Code = "timer-off"
	TimerFails        Code = "timer-fails"
	SnapshotOld       Code = "snapshot-old"
	UploadFails       Code = "upload-fails"
	NoUpload          Code = "no-upload"
	BackupUnreadable  Code = "backup-unreadable"
	BackupSettingLost Code = "backup-setting-lost"
	FrequentStopped   Code = "frequent-snapshots-stopped"
	BudgetTooSmall    Code = "snapshot-budget-too-small"
	RetentionTooShort Code = "retention-too-short"
	WindowShrunk      Code = "restore-window-shrunk"
	WindowHasGaps     Code = "restore-window-gaps"
	PlainSnapshots    Code = "unencrypted-snapshots"
	BackupLacksAuth   Code = "backup-lacks-auth"
	KeptLogins        Code = "kept-logins"
	RestartDue        Code = "restart-due"
	RestartLockOld    Code = "restart-lock-old"
	StaleHosts        Code = "stale-hosts"
	StandingNew       Code = "standing-new"
	UnlistedMember    Code = "unlisted-member"
	BucketNotOnHost   Code = "bucket-not-on-host"
	AdminKeyExposed   Code = "admin-key-exposed"
	CannotStart       Code = "cannot-start"
	CannotRejoin      Code = "cannot-rejoin"
	CannotJoin        Code = "cannot-join"
	CannotRestore     Code = "cannot-restore"
	TokenLost         Code = "token-lost"
	TokenOutdated     Code = "token-outdated"
	TokenUnreachable  Code = "token-unreachable"
	Defects           Code = "defects"
	OutdatedEtcd      Code = "outdated-etcd"
	Proxied           Code = "proxied"
	SharedDisk        Code = "shared-disk"
	SelfRepaired           = Code(healing.Repaired)
	SpaceFreed             = Code(healing.FreedSpace)
	CompactedEarly         = Code(healing.CompactedEarly)
	StoppedByRestore       = Code(healing.Stopped)
)

// Risk is one finding. Its texts contain names from the cluster, so they are untrusted.
type Risk struct {
	Code    Code
	Urgency Urgency
	Members []incident.Member // empty if it is about the whole cluster
	Text    string
	Remedy  Remedy

	// A trouble is a risk that has come true. It has a verdict of one line, and may have an effect on the clients and a cause.
	// Its Text then has the details, and Further has steps that few readers need.
	Verdict, Effect string
	Cause           advice.Advice
	Further         Remedy

	// Harms means that clients are not served, or that their data is not protected.
	Harms bool
	// Hides has the codes that are only symptoms of this risk, if they concern no other members.
	Hides []Code
	// CausedBy is the code of the finding that hides this one. Find sets it.
	CausedBy Code
}

// IsTrouble reports whether the risk has a verdict.
func (r Risk) IsTrouble() bool { return r.Verdict != "" }

// troubleOf returns the trouble that a form describes.
func troubleOf(code Code, urgency Urgency, f advice.Form) Risk {
	r := Risk{Code: code, Urgency: urgency, Verdict: f.Verdict, Effect: f.Effect, Remedy: remedyOf(f.Steps...)}
	r.Cause = advice.Join(" ", advice.Text(f.Cause), f.Message)
	r.Text = r.Brief()
	return r
}

// remedyOf omits the steps that are nil.
func remedyOf(steps ...advice.Advice) (r Remedy) {
	for _, step := range steps {
		if step != nil {
			r = append(r, step.Capitalized())
		}
	}
	return r
}

// Remedy lists the paragraphs that say how to remove a risk. Each is printed on a line of its own, and ends with its command.
type Remedy []advice.Advice

// Joined returns the paragraphs on one line. A dash separates them, because users would copy a period along with a command.
func (r Remedy) Joined() advice.Advice { return advice.Join(" - ", r...) }

func (r Remedy) String() string { return r.Joined().String() }

// Advice returns the remedy with the names of the hosts on which to act.
func (r Risk) Advice() advice.Advice {
	var names []string
	for _, m := range r.Members {
		names = append(names, m.Name)
	}
	return slices.Concat(r.Remedy, r.Further).Joined().About(names...)
}

// rules lists all checks. Risks of the same urgency are reported in this order.
var rules = []func(Facts) []Risk{
	unfinished,
	separateClusters,
	wrongPeerCertificate,
	Facts.firstAid,
	expiredMembers,
	quorum,
	idleHost,
	peersUnreachable,
	wrongClientURLs,
	learners,
	closedPorts,
	hashesDiffer, // the steps for an alarm may need the member that is stopped for it
	alarms,
	patroniLeaderless,
	deadGateways,
	healed,
	unfinishedRollout,
	nearQuota,
	outdatedEtcd,
	neverCompacts,
	retentionTooLong,
	requestLimitTooHigh,
	diskNearlyFull,
	leftArchives,
	tooManyArchives,
	certificates,
	expiredClients,
	size,
	authOff,
	certificateIsUser,
	droppedSecrets,
	slowSyncs,
	clocksApart,
	timeoutsTooShort,
	timeoutsDiffer,
	leasesLengthened,
	secretsDiffer,
	settingsDiffer,
	ignoredSettings,
	stopsWithEtcd,
	patroniPaused,
	patroniUnread,
	patroniTooOld,
	patroniReboots,
	patroniRetryTimeout,
	patroniTTL,
	patroniFailsafeOff,
	unitDisabled,
	timers,
	oldBackup,
	stoppedFrequent,
	budgetTooSmall,
	retentionTooShort,
	shrunkWindow,
	gapsInWindow,
	plainSnapshots,
	backupLacksAuth,
	unreadableBackups,
	lostUpload,
	lostEncryption,
	failedUploads,
	noUpload,
	keptLogins,
	restartDue,
	oldRestartLock,
	cannotStart,
	hostHasLeft,
	cannotRejoin,
	cannotJoin,
	cannotRestore,
	adminKeyExposed,
	unlistedMembers,
	bucketNotOnHost,
	staleHosts,
	token,
	defects,
	proxied,
	sharedDisk,
}

// knownMembers returns the members of the cluster. If no member answered, it returns those in this host's data
// directory.
func (f Facts) knownMembers() []joiner.Member {
	if f.Status.Voters == 0 {
		return f.Disk.Members
	}
	return f.Status.Cluster.Members
}

// membersWhere returns the members that match a condition, in the order of the member list.
func (f Facts) membersWhere(matches func(joiner.Member) bool) (found []incident.Member) {
	for _, m := range f.Status.Cluster.Members {
		if matches(m) {
			found = append(found, incidentMember(m))
		}
	}
	return found
}

func incidentMember(m joiner.Member) incident.Member { return incident.Member{ID: m.ID, Name: m.Name} }

func incidentMembers(members []joiner.Member) (all []incident.Member) {
	for _, m := range members {
		all = append(all, incidentMember(m))
	}
	return all
}

// aboutMembers returns one risk that concerns the given members, or nil if there are none.
func aboutMembers(members []incident.Member, code Code, urgency Urgency, text string, remedy ...advice.Advice) []Risk {
	if len(members) == 0 {
		return nil
	}
	return []Risk{{Code: code, Urgency: urgency, Members: members, Text: text, Remedy: remedy}}
}

// aboutMember returns a risk that concerns one member.
func aboutMember(m joiner.Member, code Code, urgency Urgency, text string, remedy ...advice.Advice) Risk {
	return aboutMembers([]incident.Member{incidentMember(m)}, code, urgency, text, remedy...)[0]
}

// aboutCluster returns a risk that concerns the cluster as a whole.
func aboutCluster(code Code, urgency Urgency, text string, remedy ...advice.Advice) []Risk {
	return []Risk{{Code: code, Urgency: urgency, Text: text, Remedy: remedy}}
}

func joinNames(members []incident.Member) string {
	all := make([]string, len(members))
	for i, m := range members {
		all[i] = m.String()
	}
	return strings.Join(all, ", ")
}
