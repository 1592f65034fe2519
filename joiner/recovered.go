package joiner

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// Recovered is the recovery marker: a key which records that a cluster lost its quorum and was started again from
// the data of one member. The other members keep their old data, with the same cluster ID. Together they may be a
// quorum of their old member list, so none of them may start again under its old ID.
type Recovered struct {
	Plan   string `json:"plan"`   // the ID of the recovery plan
	Member ID     `json:"member"` // the member whose data was used
	// Barred lists the members that this recovery or an earlier one has left behind.
	Barred []ID `json:"barred"`
	// Former lists the clusters that a restore left behind. Barred is not enough for a restore, because members may
	// have joined these clusters after the snapshot was taken.
	Former []ID      `json:"former,omitempty"`
	Time   time.Time `json:"time,omitzero"` // only for display
	// Succession is set by a restore in a group.
	Succession Succession `json:"succession,omitzero"`
}

// RestoredFrom returns the marker of a restore, and its key. All members in the snapshot and all members of the
// former clusters are left behind: the restored cluster has another ID, but together they could still run a former
// cluster. Each restore has a key of its own, because a snapshot contains the markers of earlier restores.
func RestoredFrom(former, members []ID, at time.Time) (key string, mark Recovered) {
	mark = Recovered{Plan: "restore", Former: former, Time: at}
	return RestoredKeys + at.UTC().Format("20060102T150405Z"), mark.After(Recovered{Barred: members})
}

// LeftByRestore reports whether a restore left a member of a cluster behind.
func (r Recovered) LeftByRestore(member, cluster ID) bool {
	return slices.Contains(r.Barred, member) || slices.Contains(r.Former, cluster)
}

// leftClusterBehind reports whether a restore left a cluster behind. If the file name of the snapshot did not contain
// the cluster ID, only the members are known.
func (r Recovered) leftClusterBehind(c Cluster) bool {
	return slices.Contains(r.Former, c.ID) || slices.ContainsFunc(c.Members, func(m Member) bool { return slices.Contains(r.Barred, m.ID) })
}

// SharesOrigin reports whether two restores left the same cluster behind.
func (r Recovered) SharesOrigin(other Recovered) bool {
	return overlaps(r.Barred, other.Barred) || overlaps(r.Former, other.Former)
}

func overlaps(some, others []ID) bool {
	return slices.ContainsFunc(some, func(id ID) bool { return slices.Contains(others, id) })
}

// RestoredKeys is the prefix of the markers of restores.
const RestoredKeys = "_elastic-etcd/restored/"

// RestoredKeysEnd is the end of the key range that begins at RecoveredKey and contains the markers of all
// recoveries and restores.
const RestoredKeysEnd = "_elastic-etcd/restored0"

// RecoveredKey is the key of the recovery marker. It has no lease, because data that was left behind may come back
// at any time.
const RecoveredKey = "_elastic-etcd/recovered"

// RecoveryAlarm is the member ID for which a recovered cluster initially has a CORRUPT alarm, which makes etcd
// reject writes. recover apply clears the alarm once no other host serves the cluster, so that at most one of two
// simultaneous recoveries succeeds. The ID spells "recovery" in ASCII.
const RecoveryAlarm ID = 0x7265636f76657279

// AlarmRecovery is what this alarm is called.
const AlarmRecovery = "RECOVERY"

// Limits on the marker, because any etcd client can write its key.
const (
	maxRecovered = 4 << 10 // bytes
	maxBarred    = 100     // these take about half of maxRecovered
	maxPlanID    = 64      // bytes
)

// ParseRecovered parses a recovery marker. An invalid value yields a marker that names no member. Such a marker is
// still obeyed, because only a recovery writes the key.
func ParseRecovered(value []byte) Recovered {
	var r Recovered
	if len(value) > maxRecovered || json.Unmarshal(value, &r) != nil || len(r.Barred) > maxBarred || len(r.Plan) > maxPlanID {
		return Recovered{Plan: "unknown"}
	}
	return r
}

// Value returns the value of the key.
func (r Recovered) Value() string {
	r.Time = r.Time.UTC().Truncate(time.Second)
	b, _ := json.Marshal(r) // cannot fail: it has only strings, IDs and a time in UTC
	return string(b)
}

// After returns the marker, extended by the members that an earlier recovery left behind. If there are too many,
// members of the earlier recovery are dropped.
func (r Recovered) After(earlier Recovered) Recovered {
	r.Barred = slices.Clone(r.Barred)
	for _, id := range earlier.Barred {
		if len(r.Barred) < maxBarred && id != r.Member && !slices.Contains(r.Barred, id) {
			r.Barred = append(r.Barred, id)
		}
	}
	return r
}

// Bars reports whether a member that the cluster does not list was left behind. A marker that names no member
// applies to all members.
func (r Recovered) Bars(id ID) bool { return len(r.Barred) == 0 || slices.Contains(r.Barred, id) }

// Recovery is a recovery marker as one member has reported it. The marker is only read if the reporting member does not
// list this host's member, or if this host has no data and a static list that names other initial members.
type Recovery struct {
	From  Witness `json:"from"`
	Lists []ID    `json:"lists,omitempty"` // the member list of the reporting member
	// Claims is true if the member says that a quorum confirms its list.
	Claims bool `json:"claims,omitempty"`
	// Unread explains why the marker could not be read. In that case it is unknown whether there is one.
	Unread string `json:"unread,omitempty"`
	// Restored is the cluster of that member, if it differs from the cluster of this host's data. A snapshot of the
	// data's cluster was restored as that cluster or, if Unread is set, may have been.
	Restored ID `json:"restored,omitzero"`
	Recovered
}

// leavesBehind reports whether a recovery may have left this data behind.
//
// The marker does not name members that joined after the last log entry of the recovered member. Data that the marker
// does not name therefore also counts as left behind if it could form a second cluster: the reporting server omits a
// quorum of the voters in the data. That rule has two exceptions. First, the reporting server must claim a quorum,
// because otherwise its list may just be older than the data. Second, the rule does not apply if another quorum
// certainly lists this host's member (the parameter listed). The marker may then stem from an earlier recovery, and the
// reporting server may itself be the member that was left behind.
func (r Recovery) leavesBehind(d Disk, listed bool) bool {
	if r.Unread != "" && r.Restored == 0 {
		return r.omitsQuorumOf(d) && !r.sharesPast(d)
	}
	couldFormSecondCluster := r.Claims && !listed && r.omitsQuorumOf(d)
	return r.Bars(d.MemberID) || couldFormSecondCluster
}

// sharesPast reports whether the reporting server lists at least two members that the data lists or records as removed.
// A recovery keeps only one member, so this must simply be an older list, such as that of a partitioned member.
func (r Recovery) sharesPast(d Disk) bool {
	unknown := func(id ID) bool {
		_, member := memberIn(d.Members, id)
		return !member && !slices.Contains(d.Gone, id)
	}
	return len(slices.DeleteFunc(slices.Clone(r.Lists), unknown)) > 1
}

// omitsQuorumOf reports whether the member list of the reporting server omits so many of the voters in the data that
// the omitted voters could form a quorum on their own.
func (r Recovery) omitsQuorumOf(d Disk) bool {
	voters := slices.DeleteFunc(slices.Clone(d.Members), func(m Member) bool { return m.Learner })
	without := slices.DeleteFunc(slices.Clone(voters), func(m Member) bool { return slices.Contains(r.Lists, m.ID) })
	return len(without) >= quorum(len(voters))
}

// RecoveryRecord records a recovery that an operator has confirmed on this host, whose member becomes the only
// member of the cluster. The record stays in the data directory until the recovery marker (Recovered) is stored in the
// cluster.
type RecoveryRecord struct {
	Plan    string `json:"plan"`
	Cluster ID     `json:"cluster_id"`
	Member  ID     `json:"member_id"`
	Barred  []ID   `json:"barred"` // all other members of the cluster that is lost
	// CarriedOut reports that the data has been rewritten to list only this host's member.
	CarriedOut bool `json:"carried_out,omitempty"`
	// Listed holds the other members that the data lists now. It is not stored in the record, and is unknown while
	// etcd runs.
	Listed []ID `json:"listed,omitempty"`
}

// Mark returns the recovery marker.
func (r RecoveryRecord) Mark(at time.Time) Recovered {
	return Recovered{Plan: r.Plan, Member: r.Member, Barred: r.Barred, Time: at}
}

// Open reports whether the recovery plan still has to be carried out. That is the case until the data has been
// rewritten, and whenever the data still lists other members of the lost cluster. But if the data lists a member that
// the lost cluster did not have, that member must have joined since, so the recovery is over.
func (r *RecoveryRecord) Open() bool {
	joined := func(id ID) bool { return !slices.Contains(r.Barred, id) }
	if r == nil {
		return false
	}
	hasWorkLeft := len(r.Listed) > 0 || !r.CarriedOut
	return hasWorkLeft && !slices.ContainsFunc(r.Listed, joined)
}

// handleRecovery carries out a confirmed recovery before etcd starts. Afterwards the data itself says that this host is
// the only member, so no later start can remove members again, as a forgotten --force-new-cluster would.
func (o Observation) handleRecovery(p Policy) *Plan {
	r := o.Disk.Recovery
	if !r.Open() {
		return nil
	}
	c, found := o.cluster(r.Cluster)
	switch {
	case found && !o.Disk.Trusts(c):
		return refuseForNow(RecoveryNotLost,
			fmt.Sprintf("recovery plan %s makes this host the only member of cluster %s, but %s reports that the cluster has a quorum without this host", r.Plan, r.Cluster, c.Word),
			advise("if that server is a member, the cluster is still running: to join it as a new member, run: elastic-etcd repair --yes; if it is not a member, stop that server, or pass the CA of the cluster (%s)", flagCACert))
	case found:
		return refuse(RecoveryNotLost,
			fmt.Sprintf("recovery plan %s makes this host the only member of cluster %s, but that cluster has a quorum without this host (%s)", r.Plan, r.Cluster, c.Word),
			"to abandon the recovery, archive this host's data and join as a new member, run: elastic-etcd repair --yes")
	}
	switch {
	case o.knownMemberAnswers() && o.watchedFor() < resumeGrace:
		return watch(fmt.Sprintf("members of cluster %s answer without a quorum: an election may be in progress, so recovery plan %s waits", r.Cluster, r.Plan))
	case o.knownMemberAnswers():
		return refuseForNow(RecoveryNotLost,
			fmt.Sprintf("recovery plan %s makes this host the only member of cluster %s, but another old member runs: its data may be newer", r.Plan, r.Cluster),
			"stop etcd on all other old members (elastic-etcd plan shows their addresses), then start etcd here again")
	}
	return &Plan{Step: StepRecover, Reason: RecoveryForced, Cluster: r.Cluster,
		Text: fmt.Sprintf("recovery plan %s: making member %s the only member of cluster %s, with its whole log, in the data directory %q", r.Plan, r.Member, r.Cluster, p.DataDir)}
}

// afterRecovery returns the predicted state of the disk after StepRecover.
func (d Disk) afterRecovery() Disk {
	r := *d.Recovery
	r.Listed, r.CarriedOut = nil, true
	d.Recovery, d.Departure, d.Removed, d.RemovalLogged = &r, nil, false, false
	d.Members = slices.DeleteFunc(slices.Clone(d.Members), func(m Member) bool { return m.ID != d.MemberID })
	return d
}
