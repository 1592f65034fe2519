package joiner

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// Recovered is the mark of a recovery: a cluster that lost its quorum was started again
// from the data of one member. The mark is a key in the recovered cluster. The other
// members keep their old data with the same cluster ID. Together they may be a quorum of
// their old list, so none of them may start again under its old ID.
type Recovered struct {
	Plan   string `json:"plan"`   // the ID of the recovery plan
	Member ID     `json:"member"` // the member whose data was used
	// Barred lists the members that were left behind, also by earlier recoveries.
	Barred []ID `json:"barred"`
	// Former lists the clusters that a restore left behind. Members may have joined them after
	// the snapshot.
	Former []ID      `json:"former,omitempty"`
	Time   time.Time `json:"time,omitzero"` // shown, and decides nothing
	// Succession is set by a restore in a group.
	Succession Succession `json:"succession,omitzero"`
}

// RestoredFrom returns the mark of a restore, and its key. All members in the snapshot and of the
// former clusters are left behind: the restored cluster has another ID, but together they could
// still serve a former one. Each restore has a key of its own, as a snapshot has the marks of
// earlier ones.
func RestoredFrom(former, members []ID, at time.Time) (key string, mark Recovered) {
	mark = Recovered{Plan: "restore", Former: former, Time: at}
	return RestoredKeys + at.UTC().Format("20060102T150405Z"), mark.After(Recovered{Barred: members})
}

// LeftByRestore reports whether a restore left a member of a cluster behind.
func (r Recovered) LeftByRestore(member, cluster ID) bool {
	return slices.Contains(r.Barred, member) || slices.Contains(r.Former, cluster)
}

// left reports whether a restore left a cluster behind. If the name of the snapshot did not say
// its cluster, only the members are known.
func (r Recovered) left(c Cluster) bool {
	return slices.Contains(r.Former, c.ID) || slices.ContainsFunc(c.Members, func(m Member) bool { return slices.Contains(r.Barred, m.ID) })
}

// SharesOrigin reports whether two restores left the same cluster behind.
func (r Recovered) SharesOrigin(other Recovered) bool {
	return overlaps(r.Barred, other.Barred) || overlaps(r.Former, other.Former)
}

func overlaps(some, others []ID) bool {
	return slices.ContainsFunc(some, func(id ID) bool { return slices.Contains(others, id) })
}

// RestoredKeys is the prefix of the marks of restores.
const RestoredKeys = "_elastic-etcd/restored/"

// RestoredKeysEnd is the end of the range that begins with RecoveredKey and has the marks of
// all recoveries and restores.
const RestoredKeysEnd = "_elastic-etcd/restored0"

// RecoveredKey is the key of the mark in the cluster. It has no lease: data that was left
// behind may come back after any time.
const RecoveredKey = "_elastic-etcd/recovered"

// RecoveryAlarm is the member for which a recovered cluster has the alarm CORRUPT at first.
// With it, etcd takes no writes. recover apply clears it when no other host serves the
// cluster, so that of two recoveries at once at most one succeeds. The ID spells "recovery".
const RecoveryAlarm ID = 0x7265636f76657279

// AlarmRecovery is what this alarm is called.
const AlarmRecovery = "RECOVERY"

// The bounds of the mark. Any etcd client can write the key.
const (
	maxRecovered = 4 << 10 // bytes
	maxBarred    = 100     // about half of these bytes
	maxPlanID    = 64      // bytes
)

// ParseRecovered parses the value of the key. An invalid value gives a mark that names
// no member, because only a recovery writes the key.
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

// After returns the mark of a recovery with the members that an earlier one has left
// behind. If there are too many, those of the earlier one are dropped.
func (r Recovered) After(earlier Recovered) Recovered {
	r.Barred = slices.Clone(r.Barred)
	for _, id := range earlier.Barred {
		if len(r.Barred) < maxBarred && id != r.Member && !slices.Contains(r.Barred, id) {
			r.Barred = append(r.Barred, id)
		}
	}
	return r
}

// Bars reports whether a member that the cluster does not list was left behind. A mark
// that names no member counts for all of them.
func (r Recovered) Bars(id ID) bool { return len(r.Barred) == 0 || slices.Contains(r.Barred, id) }

// Recovery is the mark that a member gives. It is read only if that member does not list
// the member of this host's data, or if this host has none and a list of other founders.
type Recovery struct {
	From  Witness `json:"from"`
	Lists []ID    `json:"lists,omitempty"` // the members in its list
	// Claims is true if the member says that a quorum confirms its list.
	Claims bool `json:"claims,omitempty"`
	// Unread explains why the mark could not be read. Then it is not known whether there is
	// one.
	Unread string `json:"unread,omitempty"`
	// Restored is the cluster of that member, if it is not that of this host's data: a
	// snapshot of the data's cluster was restored as this one, or with Unread may have been.
	Restored ID `json:"restored,omitzero"`
	Recovered
}

// leaves reports whether a recovery may have left this data behind.
//
// The mark does not name the members that joined after the last entry of the survivor. So data that
// could form a second cluster counts, too, if the list without it has a quorum. Without one, the
// list may just be older than the data. If another quorum certainly lists the member, the mark may be
// that of an earlier recovery, and the witness the one that was left behind.
func (r Recovery) leaves(d Disk, listed bool) bool {
	if r.Unread != "" && r.Restored == 0 {
		return r.lacksQuorumOf(d) && !r.sharesPast(d)
	}
	return r.Bars(d.MemberID) || r.Claims && !listed && r.lacksQuorumOf(d)
}

// sharesPast reports whether the list has two members that the data knows or has removed. A recovery
// keeps only one. So it is an older list, as of a member that was cut off.
func (r Recovery) sharesPast(d Disk) bool {
	unknown := func(id ID) bool {
		_, member := memberIn(d.Members, id)
		return !member && !slices.Contains(d.Gone, id)
	}
	return len(slices.DeleteFunc(slices.Clone(r.Lists), unknown)) > 1
}

// lacksQuorumOf reports whether the list lacks so many voters of the data that they are a quorum.
func (r Recovery) lacksQuorumOf(d Disk) bool {
	voters := slices.DeleteFunc(slices.Clone(d.Members), func(m Member) bool { return m.Learner })
	without := slices.DeleteFunc(slices.Clone(voters), func(m Member) bool { return slices.Contains(r.Lists, m.ID) })
	return len(without) >= quorum(len(voters))
}

// RecoveryRecord is the record of a recovery that an operator has confirmed on this host: its
// member becomes the only one of the cluster. The record is in the data dir until the
// recovered cluster has its mark (Recovered).
type RecoveryRecord struct {
	Plan    string `json:"plan"`
	Cluster ID     `json:"cluster_id"`
	Member  ID     `json:"member_id"`
	Barred  []ID   `json:"barred"` // all other members of the cluster that is lost
	// CarriedOut reports that the data has this host's member alone.
	CarriedOut bool `json:"carried_out,omitempty"`
	// Listed are the other members that the data lists now. It is not in the record, and not known
	// while etcd runs.
	Listed []ID `json:"listed,omitempty"`
}

// Mark returns the mark of the recovery.
func (r RecoveryRecord) Mark(at time.Time) Recovered {
	return Recovered{Plan: r.Plan, Member: r.Member, Barred: r.Barred, Time: at}
}

// Open reports whether the plan is still to be carried out. Data that lists a member of the lost
// cluster needs it in any case. Any other member has joined since, so the recovery is over.
func (r *RecoveryRecord) Open() bool {
	joined := func(id ID) bool { return !slices.Contains(r.Barred, id) }
	return r != nil && (len(r.Listed) > 0 || !r.CarriedOut) && !slices.ContainsFunc(r.Listed, joined)
}

// recovering carries out a confirmed recovery before etcd starts. The data itself then
// says that this host is alone, so no later start can take out a member again, as one
// with --force-new-cluster does.
func (o Observation) recovering(p Policy) *Plan {
	r := o.Disk.Recovery
	if !r.Open() {
		return nil
	}
	c, found := o.cluster(r.Cluster)
	switch {
	case found && !o.Disk.Trusts(c):
		return notNow(RecoveryNotLost,
			fmt.Sprintf("recovery plan %s makes this host the only member of cluster %s, but %s reports that the cluster has a quorum without this host", r.Plan, r.Cluster, c.Word),
			advise("if that server is a member, the cluster is still running: to join it as a new member, run: elastic-etcd repair --yes; if it is not a member, stop that server, or pass the CA of the cluster (%s)", flagCACert))
	case found:
		return refuse(RecoveryNotLost,
			fmt.Sprintf("recovery plan %s makes this host the only member of cluster %s, but that cluster has a quorum without this host (%s)", r.Plan, r.Cluster, c.Word),
			"to abandon the recovery, archive this host's data and join as a new member, run: elastic-etcd repair --yes")
	}
	switch {
	case o.companions() && o.watched() < resumeGrace:
		return watch(fmt.Sprintf("members of cluster %s answer without a quorum: an election may be in progress, so recovery plan %s waits", r.Cluster, r.Plan))
	case o.companions():
		return notNow(RecoveryNotLost,
			fmt.Sprintf("recovery plan %s makes this host the only member of cluster %s, but another old member runs: its data may be newer", r.Plan, r.Cluster),
			"stop etcd on all other old members (elastic-etcd plan shows their addresses), then start etcd here again")
	}
	return &Plan{Step: StepRecover, Reason: RecoveryForced, Cluster: r.Cluster,
		Text: fmt.Sprintf("recovery plan %s: making member %s the only member of cluster %s, with its whole log, in the data directory %q", r.Plan, r.Member, r.Cluster, p.DataDir)}
}

// recovered returns the disk after that.
func (d Disk) recovered() Disk {
	r := *d.Recovery
	r.Listed, r.CarriedOut = nil, true
	d.Recovery, d.Departure, d.Removed, d.RemovalLogged = &r, nil, false, false
	d.Members = slices.DeleteFunc(slices.Clone(d.Members), func(m Member) bool { return m.ID != d.MemberID })
	return d
}
