package clusterconf

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/room"
	"github.com/sttts/elastic-etcd/joiner"
)

// Raise is what config set knows while it raises a quota that is reached.
//
// A full cluster can store neither a rolling operation nor the record. But etcd rejects a write only under the alarm, or at
// a member that is itself full. So the command restarts its own member with the new quota, clears the alarm for a moment,
// and writes the record through that member. The other hosts then restart by themselves (see RestartsFullMember), in the
// time slots that order all restarts under the alarm. Each step follows from what the cluster shows, so the command can be
// repeated after any of them, on any member.
type Raise struct {
	Quota    int64
	Replaces string        // the hosts' own quota that is to yield, or ""
	Status   joiner.Status // with the members' quotas
	Record   Record
	// Reports of other hosts date from before the alarm, so they are never a reason to refuse.
	Reports map[joiner.ID]Report
}

// RaiseStep is a step of a Raise.
type RaiseStep string

// The steps, in their usual sequence.
const (
	RestartOwnMember RaiseStep = "restart-own-member"
	StoreQuota       RaiseStep = "store-quota"
	RestoreAlarm     RaiseStep = "restore-alarm" // small writes may still fit, but the hosts act only under the alarm
	AwaitHosts       RaiseStep = "await-hosts"
	ClearAlarm       RaiseStep = "clear-alarm"
	RaiseDone        RaiseStep = "done"
)

// QuotaState is how far a member is in a Raise.
type QuotaState string

// The states.
const (
	QuotaUnknown QuotaState = "unknown" // it is down, or does not report its quota
	QuotaWaiting QuotaState = "waiting"
	QuotaRaised  QuotaState = "raised"
	QuotaOwn     QuotaState = "own" // its host sets a lower quota, which leaves enough room
)

// Next returns the next step.
func (r Raise) Next() RaiseStep {
	isStored := r.Record.Values.QuotaBytes() == r.Quota && r.Record.Replaced[Quota] == r.Replaces
	isWaiting := len(r.MembersIn(QuotaWaiting)) > 0
	hasAlarm := hasOnlyNoSpace(r.Status)
	lacksRoom := func(m joiner.Member) bool { return !LeavesRoom(m.Details.DBQuota, m.Details.DBSize) }

	switch {
	case !r.Status.Quorum || len(r.MembersIn(QuotaUnknown)) > 0:
		return AwaitHosts
	case !hasAlarm && !slices.ContainsFunc(r.MembersIn(QuotaWaiting), lacksRoom): // a rolling operation can do the rest
		return RaiseDone
	case !isStored && r.StateOf(r.Status.Own()) == QuotaWaiting:
		return RestartOwnMember
	case !isStored:
		return StoreQuota
	case !hasAlarm:
		return RestoreAlarm
	case isWaiting:
		return AwaitHosts
	}

	return ClearAlarm
}

// StateOf judges a member by the quota that its etcd reports.
func (r Raise) StateOf(m joiner.Member) QuotaState {
	quota := m.Details.DBQuota
	isServing := m.Learner || m.Health.QuorumConfirmed

	switch {
	case quota == 0 || !isServing:
		return QuotaUnknown
	case quota < 0 || quota >= r.Quota:
		return QuotaRaised
	case r.Reports[m.ID].Of(Quota).Source == FromHost && LeavesRoom(quota, m.Details.DBSize):
		return QuotaOwn
	}
	return QuotaWaiting
}

// MembersIn returns the members that have ever run, and are in a state.
func (r Raise) MembersIn(state QuotaState) []joiner.Member {
	return filter.Keep(r.Status.Cluster.Members, func(m joiner.Member) bool { return m.Started() && r.StateOf(m) == state })
}

// QuotaBytes returns the quota, or zero if it is not set.
func (v Values) QuotaBytes() int64 { return number(v[Quota]) }

// IsFull reports whether only the quota keeps a cluster from accepting writes. If someone has cleared the alarm of a full
// member, the next write raises it again.
func IsFull(s joiner.Status) bool {
	isAtQuota := func(m joiner.Member) bool { return joiner.Quota{Bytes: m.Details.DBQuota}.ReachedBy(m.Details.DBSize) }
	if len(s.Alarms()) == 0 {
		return slices.ContainsFunc(s.Cluster.Members, isAtQuota)
	}
	return hasOnlyNoSpace(s)
}

func hasOnlyNoSpace(s joiner.Status) bool {
	return slices.Equal(s.Alarms(), []string{joiner.AlarmNoSpace})
}

// LeavesRoom reports whether a database can grow by a tenth under a quota, where zero stands for none.
func LeavesRoom(quota, size int64) bool {
	return !joiner.Quota{Bytes: quota}.ReachedBy(size + size/10 - 1)
}

// RestartsFullMember reports whether a host restarts its member without a rolling operation, if its next start has the
// quota next. The record is the operator's consent, so an edit of the host's own files alone restarts nothing.
func (r Record) RestartsFullMember(s joiner.Status, next int64) bool {
	own := s.Own().Details
	isRaised := own.DBQuota > 0 && min(r.Values.QuotaBytes(), next) > own.DBQuota
	return hasOnlyNoSpace(s) && isRaised && LeavesRoom(next, own.DBSize)
}

// CheckDiskForRaise returns an error if a database would soon fill its disk. etcd exits then, whereas at its quota it
// still serves reads.
func CheckDiskForRaise(size, free int64) error {
	if needed := size/10 + room.WALFileSize; free < needed {
		return fmt.Errorf("the disk of this host's member has %s free, and a higher quota needs at least %s", format.Bytes(free), format.Bytes(needed))
	}
	return nil
}

// RaiseCommand returns the command that doubles the quota of a full cluster, rounded up to whole gigabytes.
func RaiseCommand(members []joiner.Member) string {
	const gigabyte = 1_000_000_000
	var largest int64
	for _, m := range members {
		largest = max(largest, m.Details.DBSize, m.Details.DBQuota)
	}
	return Values{Quota: fmt.Sprintf("%dGB", (2*largest-1)/gigabyte+1)}.SetCommand()
}
