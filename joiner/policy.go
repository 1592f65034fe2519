package joiner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Strategy limits the changes to a cluster that let this host join.
type Strategy string

// The strategies.
const (
	Prepare Strategy = "prepare" // change nothing: the administrator adds the member
	Add     Strategy = "add"     // add this host if there is room, and never remove a member
	Replace Strategy = "replace" // like add, but remove one dead member from a full cluster
	Prune   Strategy = "prune"   // remove every dead member, then add this host
)

// Strategies returns all strategies, from the least to the most invasive.
func Strategies() []Strategy { return []Strategy{Prepare, Add, Replace, Prune} }

// ParseStrategy parses a strategy. It also accepts "prepared" and "dumb", which are older names of "prepare".
func ParseStrategy(s string) (Strategy, error) {
	if s == "prepared" || s == "dumb" {
		return Prepare, nil
	}
	if slices.Contains(Strategies(), Strategy(s)) {
		return Strategy(s), nil
	}
	names := mapped(Strategies(), func(known Strategy) string { return string(known) })
	return "", fmt.Errorf("join strategy %q is not one of %s", s, strings.Join(names, ", "))
}

// SizeOfDiscovery as a cluster size selects the size of the discovery source.
const SizeOfDiscovery = -1

// Policy holds the settings of the administrator.
type Policy struct {
	Name     string   `json:"name"`
	PeerURLs []string `json:"peer_urls"` // validated and sorted by the function PeerURLs
	// Announces reports whether the peer URLs were configured, by flags or in the unit, and are not etcd's default.
	// Only then do they identify this host.
	Announces bool `json:"announces,omitempty"`
	// Defaulted reports whether the peer URLs are etcd's default because none were
	// configured.
	Defaulted bool `json:"defaulted,omitempty"`
	// Own lists the peer URLs under which the cluster lists this host's member, if they are known. They identify
	// this host when leave or promote runs without configured peer URLs, because many hosts share etcd's default.
	// Nil means PeerURLs. OwnName is the listed name, and "" means Name.
	Own     []string `json:"own,omitempty"`
	OwnName string   `json:"own_name,omitempty"`
	DataDir string   `json:"data_dir"`
	// DataDirOfUnit reports that the data directory was taken from etcd's unit, so this host's etcd cannot be running
	// on another directory.
	DataDirOfUnit bool   `json:"data_dir_of_unit,omitempty"`
	WALDir        string `json:"wal_dir,omitempty"`

	// DropsV2 reports that etcd 3.6 is configured to drop the keys of the v2 API
	// (--v2-deprecation=write-only-skip-check).
	DropsV2 bool `json:"drops_v2,omitempty"`

	Strategy Strategy `json:"strategy"`
	// Size is the maximum number of members. Zero means no limit. SizeOfDiscovery means
	// the size of the discovery source, or the current member count if that is unknown.
	Size int `json:"size"`
	// Settled reports that no size is configured, and that Size was set to the number of members at the first
	// observation of the cluster.
	Settled bool `json:"settled,omitempty"`
	// DeadAfter is how long a member must be unreachable and make no progress before it counts as dead.
	DeadAfter Duration `json:"dead_after"`
	// KeepStale refuses to archive the data of a removed member.
	KeepStale bool `json:"keep_stale,omitempty"`
	// LenientData turns the refusals of the data check into warnings, so that etcd starts and judges the data
	// itself.
	LenientData bool `json:"lenient_data,omitempty"`
	// AnyVersion skips the version check.
	AnyVersion bool `json:"any_version,omitempty"`
	// Learner says whether this host joins as a learner. "" means LearnerAuto.
	Learner LearnerMode `json:"learner,omitempty"`
	// Promotes reports whether elastic-etcd promote runs after the start of etcd.
	Promotes bool `json:"promotes,omitempty"`
	// StartsEtcd reports that the unit starts an etcd right after this run.
	StartsEtcd bool `json:"starts_etcd,omitempty"`
	// AutoRestart reports that nobody has asked for this start: systemd restarts etcd because of Restart=.
	AutoRestart bool `json:"auto_restart,omitempty"`
	// Snapshots reports whether this host keeps snapshots of the cluster.
	Snapshots bool `json:"snapshots,omitempty"`
	// Group reports that an auto-scaling group creates and destroys the hosts: see GroupSize.
	Group bool `json:"group,omitempty"`
	// PowersOff reports that this host is powering off: see leave_poweroff.go.
	PowersOff bool `json:"powers_off,omitempty"`
	// Standby makes this host wait for a free slot in a full cluster.
	Standby bool `json:"standby,omitempty"`
	// Restore describes the snapshot that elastic-etcd restore restores. It is nil for all other commands.
	Restore *Restoring `json:"restore,omitempty"`
	// Defrag holds the settings of a run that may defragment. It is nil for all other runs.
	Defrag *Defrag `json:"defrag,omitempty"`
	// Restart holds the settings of a run that restarts etcd. It is nil for all other runs.
	Restart *Restart `json:"restart,omitempty"`
	// Former lists the members in the snapshot, and ClientURLs the configured client URLs of this host's etcd. Only
	// restore sets them.
	Former     []Member `json:"former,omitempty"`
	ClientURLs []string `json:"client_urls,omitempty"`
	// Unrelated lists cluster IDs and URLs that, according to the operator, have nothing to do with this host's
	// cluster. It resolves the cases in which a server does not reveal which cluster it belongs to.
	Unrelated []string `json:"unrelated,omitempty"`
	// Unit is the systemd unit that runs etcd, or "" if it is unknown. It only appears in messages.
	Unit string `json:"unit,omitempty"`
	// OnlyMembers limits a repair to the hosts of these members, unless it is empty.
	OnlyMembers []ID `json:"only_members,omitempty"`
	// StopsEtcd reports that repair stops and starts etcd by itself.
	StopsEtcd bool `json:"stops_etcd,omitempty"`
	// UnitIsGenerated reports that a generator writes that unit at each boot, as podman does for a quadlet. It only affects messages.
	UnitIsGenerated bool `json:"unit_is_generated,omitempty"`
	// HasHook reports that this host's settings are the flags of a hook in that unit, which setup cannot change. It only
	// affects messages.
	HasHook bool `json:"has_hook,omitempty"`
	// NeedsUnitFlag reports that a command has to name even the usual unit, because the host has several, or because the
	// command may run on a host without a configuration. It only affects messages.
	NeedsUnitFlag bool `json:"needs_unit_flag,omitempty"`
	// HasSecret reports that this host has the secret of its cluster.
	HasSecret bool `json:"has_secret,omitempty"`
	// WhenEmpty lets the listed hosts bootstrap if all of them prove that they are empty. It is the effect of --new,
	// --bootstrap-when-empty and --initial-cluster-state=new.
	WhenEmpty bool `json:"bootstrap_when_empty,omitempty"`
	// Releases makes the run release this host's restart lock instead of taking it (`elastic-etcd hold --release`).
	// FleetLock reports that the request comes from a FleetLock client, which can only release a lock that was taken
	// through FleetLock.
	Releases  bool `json:"releases,omitempty"`
	FleetLock bool `json:"fleet_lock,omitempty"`
	// Consents reports that an operator confirmed that repair or restore may archive the
	// data.
	Consents bool `json:"consents,omitempty"`
	// Evicts is the name or the ID of the member that evict removes. "" means every dead member. EvictsID is set as
	// soon as an observation shows the member's ID, because another member may have the same name later.
	Evicts   string `json:"evicts,omitempty"`
	EvictsID ID     `json:"evicts_id,omitempty"`
	// EvictsDue limits evict to the members of DueForEviction.
	EvictsDue bool `json:"evicts_due,omitempty"`
	// Endpoints reports whether the administrator configured client URLs.
	Endpoints bool `json:"endpoints,omitempty"`

	isNamesake bool // see withOwnLocks
	repaired   ID   // see withRepairedMember
}

// ownerURLs returns the peer URLs that identify this host as the owner of a lock.
func (p Policy) ownerURLs() []string {
	if p.Own != nil {
		return p.Own
	}
	return p.PeerURLs
}

// ownerName returns the name that identifies this host as the owner of a lock.
func (p Policy) ownerName() string { return cmp.Or(p.OwnName, p.Name) }

// ownerRun returns the value of Lock.Run for a lock that no other run on this host may use or release. It returns
// "" if the lock belongs to the host as a whole.
func (p Policy) ownerRun() string {
	switch {
	case p.isNamesake:
		return namesakeRun
	case p.PowersOff:
		return powerOffRun
	case p.Defrag != nil:
		return p.Defrag.Run
	}
	return ""
}

// withIdentityOf returns the policy with the identity of this host's member.
func (p Policy) withIdentityOf(m Member) Policy {
	p.Own, p.OwnName = m.PeerURLs, m.Name
	return p
}

// advertisesOther reports whether this host is configured with peer URLs that differ from the member's.
func (p Policy) advertisesOther(m Member) bool {
	return p.Announces && !sameURLs(m.PeerURLs, p.PeerURLs)
}

// updateCommand returns the command that sets the peer URLs of a member to those of this host.
func (p Policy) updateCommand(m Member) string {
	return fmt.Sprintf("etcdctl member update %s --peer-urls=%s", m.ID, format.ShellWord(strings.Join(p.PeerURLs, ",")))
}

// MoveAway returns the command that moves this host's data aside, including a WAL in another directory. The data
// directory itself stays, because it may be a mount point, and the etcd user may lack the permission to create a new
// one.
func (p Policy) MoveAway(suffix string) string {
	const move = "mv -T --backup=numbered " // if the target exists from an earlier time, mv renames it, and does not move into it
	member := strings.TrimRight(p.DataDir, "/") + "/member"
	wal := strings.TrimRight(p.WALDir, "/")
	command := move + format.ShellWord(member) + " " + format.ShellWord(member+"."+suffix)
	if wal != "" && !strings.HasPrefix(wal, member+"/") {
		command += " && " + move + format.ShellWord(wal) + " " + format.ShellWord(wal+"."+suffix)
	}
	return command
}

func (p Policy) moveAway(suffix string) advice.Advice { return advice.Line(p.MoveAway(suffix)) }

func (p Policy) mayRemoveMembers() bool { return p.Strategy == Replace || p.Strategy == Prune }

// keepsData reports whether archiving the data of a removed member is left to an operator.
func (p Policy) keepsData() bool { return p.KeepStale || p.Strategy == Prepare }

// LearnerMode says when a host joins as a learner.
type LearnerMode string

// The modes.
const (
	LearnerAuto   LearnerMode = "auto"   // if a promotion follows, and always as the second member
	LearnerAlways LearnerMode = "always" // refuse if the cluster does not support learners
	LearnerNever  LearnerMode = "never"
)

// ParseLearnerMode parses a mode.
func ParseLearnerMode(s string) (LearnerMode, error) {
	switch m := LearnerMode(s); m {
	case LearnerAuto, LearnerAlways, LearnerNever:
		return m, nil
	}
	return "", fmt.Errorf("%q is not one of auto, always, never", s)
}

// In an auto-scaling group, the cloud creates and destroys the hosts, and nobody logs in. The membership tracks the
// group: a new host joins even if no member is dead, and a host that powers off leaves.

// GroupSize is the maximum number of members of a group, unless --cluster-size or resize sets another.
// etcd's manual advises against more voters.
const GroupSize = 7

// systemctlHint returns ": systemctl VERB UNIT", or nil if the unit of etcd is not known.
func (p Policy) systemctlHint(verb advice.Shell) advice.Advice {
	if p.Unit == "" {
		return nil
	}
	return advice.Of(": `systemctl %s %s`", verb, p.unitName())
}

// unitName returns the name of etcd's unit. It returns the usual name if the unit is unknown.
func (p Policy) unitName() string {
	return strings.TrimSuffix(cmp.Or(p.Unit, "etcd"), ".service")
}
