package joiner

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// RecoveryMarker is a key which records that a cluster lost its quorum and was started again from
// the data of one member. The other members keep their old data, with the same cluster ID. Together they may be a
// quorum of their old member list, so none of them may start again under its old ID.
type RecoveryMarker struct {
	Plan   string `json:"plan"`   // the ID of the recovery plan
	Member ID     `json:"member"` // the member whose data was used
	// Barred lists the members that this recovery or an earlier one has left behind.
	Barred []ID `json:"barred"`
	// Former lists the clusters that a restore left behind. Barred is not enough for a restore, because members may
	// have joined these clusters after the snapshot was taken.
	Former []ID      `json:"former,omitempty"`
	Time   time.Time `json:"time,omitzero"`
	// IsCopy means that the snapshot's cluster keeps running. The earlier markers in the data are that cluster's.
	IsCopy bool `json:"copy,omitempty"`
	// Succession is set by a restore in a group.
	Succession Succession `json:"succession,omitzero"`
}

// RestoredFrom returns the marker of a restore, and its key. All members in the snapshot and all members of the
// former clusters are left behind: the restored cluster has another ID, but together they could still run a former
// cluster. Each restore has a key of its own, because a snapshot contains the markers of earlier restores.
func RestoredFrom(former, members []ID, at time.Time) (key string, mark RecoveryMarker) {
	mark = RecoveryMarker{Plan: "restore", Former: former, Time: at}
	return RestoredKeys + at.UTC().Format("20060102T150405Z"), mark.After(RecoveryMarker{Barred: members})
}

// SparingUnrelated returns the marker of a restore without the clusters that the operator has called unrelated.
func (r RecoveryMarker) SparingUnrelated(p Policy, o Observation) RecoveryMarker {
	r.Former = filter.Drop(r.Former, p.isUnrelated)

	// If the name of the file lacks the cluster's ID, any unrelated cluster may be the original, unless it shows otherwise.
	mayBeOriginal := func(value string) bool {
		id, err := ParseID(value)
		c, answers := o.cluster(id)
		return err == nil && (!answers || overlaps(c.ids(), r.Barred))
	}
	original := p.Restore.Cluster
	if p.isUnrelated(original) || (original == 0 && slices.ContainsFunc(p.Unrelated, mayBeOriginal)) {
		r.Barred, r.IsCopy = nil, true
	}
	return r
}

// SinceLastCopy drops the markers that a copy has taken over from its original. The oldest marker must be first.
func SinceLastCopy(marks []RecoveryMarker) []RecoveryMarker {
	for i, mark := range slices.Backward(marks) {
		if mark.IsCopy {
			return marks[i:]
		}
	}
	return marks
}

// LeftByRestore reports whether a restore left a member of a cluster behind.
func (r RecoveryMarker) LeftByRestore(member, cluster ID) bool {
	return slices.Contains(r.Barred, member) || slices.Contains(r.Former, cluster)
}

// leftClusterBehind reports whether a restore left a cluster behind. If the file name of the snapshot did not contain
// the cluster ID, only the members are known.
func (r RecoveryMarker) leftClusterBehind(c Cluster) bool {
	return slices.Contains(r.Former, c.ID) || slices.ContainsFunc(c.Members, func(m Member) bool { return slices.Contains(r.Barred, m.ID) })
}

// SharesOrigin reports whether two restores left the same cluster behind.
func (r RecoveryMarker) SharesOrigin(other RecoveryMarker) bool {
	return overlaps(r.Barred, other.Barred) || overlaps(r.Former, other.Former)
}

func overlaps(some, others []ID) bool {
	return slices.ContainsFunc(some, func(id ID) bool { return slices.Contains(others, id) })
}

// RestoredKeys is the prefix of the markers of restores.
const RestoredKeys = "_elastic-etcd/restored/"

// RestoredKeysEnd is the end of the key range that begins at RecoveryMarkerKey and contains the markers of all
// recoveries and restores.
const RestoredKeysEnd = "_elastic-etcd/restored0"

// RecoveryMarkerKey is the key of the recovery marker. It has no lease, because data that was left behind may come back
// at any time.
const RecoveryMarkerKey = "_elastic-etcd/recovered"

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

// ParseRecoveryMarker parses a recovery marker. An invalid value yields a marker that names no member. Such a marker is
// still obeyed, because only a recovery writes the key.
func ParseRecoveryMarker(value []byte) RecoveryMarker {
	var r RecoveryMarker
	if len(value) > maxRecovered || json.Unmarshal(value, &r) != nil || len(r.Barred) > maxBarred || len(r.Plan) > maxPlanID {
		return RecoveryMarker{Plan: "unknown"}
	}
	return r
}

// Value returns the value of the key.
func (r RecoveryMarker) Value() string {
	r.Time = r.Time.UTC().Truncate(time.Second)
	b, _ := json.Marshal(r) // cannot fail: it has only strings, IDs and a time in UTC
	return string(b)
}

// After returns the marker, extended by the members that an earlier recovery left behind. If there are too many,
// members of the earlier recovery are dropped.
func (r RecoveryMarker) After(earlier RecoveryMarker) RecoveryMarker {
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
func (r RecoveryMarker) Bars(id ID) bool { return len(r.Barred) == 0 || slices.Contains(r.Barred, id) }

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
	RecoveryMarker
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
		// The marker could not be read, so only the member list can show that there was a recovery.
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
	return len(filter.Drop(r.Lists, unknown)) > 1
}

// omitsQuorumOf reports whether the member list of the reporting server omits so many of the voters in the data that
// the omitted voters could form a quorum on their own.
func (r Recovery) omitsQuorumOf(d Disk) bool {
	return QuorumOf(d.Members, func(m Member) bool { return !slices.Contains(r.Lists, m.ID) })
}

// RecoveryRecord records a recovery that an operator has confirmed on this host, whose member becomes the only
// member of the cluster. The record stays in the data directory until the recovery marker is stored in the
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
func (r RecoveryRecord) Mark(at time.Time) RecoveryMarker {
	return RecoveryMarker{Plan: r.Plan, Member: r.Member, Barred: r.Barred, Time: at}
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

// afterRecovery returns the predicted state of the disk after StepRecover.
func (d Disk) afterRecovery() Disk {
	r := *d.Recovery
	r.Listed = nil
	r.CarriedOut = true
	d.Recovery = &r
	d.Departure = nil
	d.Removed = false
	d.RemovalLogged = false
	d.Members = filter.Keep(d.Members, func(m Member) bool { return m.ID == d.MemberID })
	return d
}

// A restored cluster has a new ID, which cannot be derived from the initial members of the token. The hosts of a
// group cannot be given other settings, so a restore in a group records that the new cluster is the successor of
// the token's cluster. Hosts without --group neither write that record nor join because of it, except with the following token.

// IsTakenBeforeRestore reports whether this is a token of size 1 whose slot a running member has filled. A restore
// registers as the initial member of a new token of size 1. If the operator configures that token before stopping etcd,
// maintain cannot tell it from one that replaces a lost token, and has to fill the slot. The restored cluster then
// becomes the successor, even without --group.
//
// Hosts without a secret accept that record unsigned. This gives a stranger nothing new, because whoever knows the
// token can already answer with the ID of its cluster.
func (d Discovery) IsTakenBeforeRestore() bool {
	_, used := d.usedBy()
	return used && d.Size == 1 && d.Kind != KindBucket
}

// FollowsSuccessor reports whether the token leads this host to the successor of its cluster too.
func (p Policy) FollowsSuccessor(d Discovery) bool { return p.Group || d.IsTakenBeforeRestore() }

// Succession records that a restored cluster is the successor of a token's cluster. It is part of the marker of the
// restore, and docs/internals/trust.md specifies it.
type Succession struct {
	// Cluster is the restored cluster. Snapshots of that cluster contain this record too. But a cluster that is
	// restored from such a snapshot has another ID, so the copied record is not valid in it.
	Cluster ID `json:"cluster"`
	// Of is the cluster that the initial members of the token bootstrapped, even after several restores.
	Of         ID       `json:"of"`
	Signatures []string `json:"signatures,omitempty"`
}

// SuccessionKeys has one key for each secret of a host. One valid signature is enough, so hosts
// agree at every stage of a rotation.
type SuccessionKeys [][]byte

func (s Succession) signature(key []byte) string {
	mac := hmac.New(sha256.New, key)
	mac.Write(fmt.Appendf(nil, "%s %s", s.Cluster, s.Of))
	return hex.EncodeToString(mac.Sum(nil))
}

// Sign returns the record with a signature of each key.
func (keys SuccessionKeys) Sign(s Succession) Succession {
	s.Signatures = nil
	for _, key := range keys {
		s.Signatures = append(s.Signatures, s.signature(key))
	}
	return s
}

// countSigners counts the keys that have signed the record for this cluster.
func (keys SuccessionKeys) countSigners(s Succession, cluster ID) int {
	return count(keys, func(key []byte) bool { return hasSignature(s.Signatures, s.signature(key)) && s.Cluster == cluster })
}

// Succeeds reports whether the markers that were read from a cluster make it a successor of the token's cluster.
func (keys SuccessionKeys) Succeeds(d Discovery, cluster ID, marks []RecoveryMarker) bool {
	return slices.ContainsFunc(marks, func(mark RecoveryMarker) bool {
		s := mark.Succession
		isValidUnsigned := len(keys) == 0 && d.IsTakenBeforeRestore() && s.Cluster == cluster
		return d.Bootstrapped(s.Of) && (isValidUnsigned || keys.countSigners(s, cluster) > 0)
	})
}

// LacksSignature reports whether a record is valid for this cluster, but would not be once one of the
// secrets is dropped.
func (keys SuccessionKeys) LacksSignature(s Succession, cluster ID) bool {
	n := keys.countSigners(s, cluster)
	return 0 < n && n < len(keys)
}

// LeadsTo reports whether a cluster belongs to the token: either its initial members bootstrapped the cluster, or
// the cluster is a successor.
func (d Discovery) LeadsTo(cluster ID) bool {
	return d.Bootstrapped(cluster) || slices.Contains(d.Successors, cluster)
}

// MayBeSuccessor reports whether the markers of a cluster could show that it belongs to the token.
func (d Discovery) MayBeSuccessor(cluster ID) bool {
	founded, known := d.bootstrappedID()
	return d.hasRegistrations() && known && founded != cluster
}

// answeringClusters returns a view for each answer, with or without a quorum.
func (o Observation) answeringClusters() []View {
	all := mapped(o.Clusters, func(c Cluster) View { return View{From: c.From, ClusterID: c.ID} })
	return append(all, o.Views...)
}

// isUncheckedSuccessor reports whether a cluster may be a successor whose record could not be read. An etcd that
// has started without a quorum answers only at its peer port.
func (d Discovery) isUncheckedSuccessor(p Policy, cluster ID) bool {
	return d.MayBeSuccessor(cluster) && !slices.Contains(d.Checked, cluster) && !p.isUnrelated(cluster)
}

// checkSuccessorHasNoRival keeps a host without data from joining while a successor and another cluster of the
// token answer. A member without a quorum is enough, because its peers may come back.
func (s searching) checkSuccessorHasNoRival() *Plan {
	all := s.o.answeringClusters()
	successor, found := find(all, func(v View) bool { return slices.Contains(s.o.Discovery.Successors, v.ClusterID) })
	if !found {
		return nil
	}

	text := fmt.Sprintf("cluster %s at %s was restored as the successor of the cluster of %s", successor.ClusterID, successor.From, s.o.Discovery.Name())
	for _, v := range all {
		switch {
		case v.ClusterID == successor.ClusterID:
		case s.o.Discovery.LeadsTo(v.ClusterID):
			return wait(ClustersAmbiguous, fmt.Sprintf("%s, but cluster %s at %s belongs to that token too: this host joins neither", text, v.ClusterID, v.From),
				"decide which of the two to keep, and terminate the hosts of the other, or stop etcd there")
		case s.o.Discovery.isUncheckedSuccessor(s.p, v.ClusterID):
			text := fmt.Sprintf("%s, but cluster %s at %s may be a successor too, because its keys cannot be read: this host joins neither", text, v.ClusterID, v.From)
			return wait(ClustersAmbiguous, text, uncheckedHint(v))
		}
	}

	return nil
}

func uncheckedHint(v View) advice.Advice {
	return advice.Of("stop the etcd at %s; if its cluster has nothing to do with this one, pass %s=%s", v.From, flagUnrelated, v.ClusterID)
}

// whyNoSuccession returns why a restore in a group must not succeed the token's cluster, or "".
func (p Policy) whyNoSuccession() string {
	switch {
	case len(p.Unrelated) > 0:
		return "--unrelated is given"
	case slices.ContainsFunc(p.Former, p.isTrialAwayFrom):
		return "it is a trial at localhost"
	case p.Group && !p.Restore.Signs:
		return "this host has no secret"
	}
	return ""
}

// checkBeforeSuccession makes a restore in a group wait until it knows that no other cluster of the token is running.
// It also waits for the discovery service, because without the registrations this host knows neither the ID of the
// token's cluster nor the addresses of the latest members.
func (r restoring) checkBeforeSuccession() *Plan {
	if !r.p.FollowsSuccessor(r.o.Discovery) || !r.o.Discovery.hasRegistrations() || r.p.whyNoSuccession() != "" {
		return nil
	}

	if r.o.Discovery.Error != "" {
		return wait(DiscoveryDown, "the other hosts of the group could not join a cluster that is restored without the discovery service: "+r.o.Discovery.Error,
			"bring the service back, and restore again; or restore with --group=false, and give the other hosts the settings that it prints")
	}

	for _, v := range r.o.answeringClusters() {
		if r.o.Discovery.isUncheckedSuccessor(r.p, v.ClusterID) {
			return refuseForNow(RestoreRunning, fmt.Sprintf("cluster %s answers at %s, and its keys cannot be read: "+
				"it may be an earlier successor of the cluster of %s", v.ClusterID, v.From, r.o.Discovery.Name()), uncheckedHint(v))
		}
	}

	return nil
}

// SuccessionOf returns the unsigned record for the cluster of a restore, if it gets one.
func SuccessionOf(p Policy, o Observation, restored ID) (Succession, bool) {
	if !p.FollowsSuccessor(o.Discovery) || p.whyNoSuccession() != "" || !o.Discovery.MayBeSuccessor(restored) {
		return Succession{}, false
	}
	founded, _ := o.Discovery.bootstrappedID()
	return Succession{Cluster: restored, Of: founded}, true
}

// restoredAsSuccessor reports whether a restore on this host made its data a successor of the token's cluster. Only
// root and etcd can write that marker, so its signature is not checked.
func (o Observation) restoredAsSuccessor(p Policy) bool {
	s := o.Disk.Restore.Succession
	return p.FollowsSuccessor(o.Discovery) && s.Cluster == o.Disk.ClusterID && o.Discovery.Bootstrapped(s.Of)
}

// suspendFirstHint returns the advice that must precede stopping etcd in a group, whose health check would otherwise
// replace the host.
func (p Policy) suspendFirstHint() string {
	if !p.Group {
		return ""
	}
	return "suspend the group's replacements, if you have not yet; then "
}
