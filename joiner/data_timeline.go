package joiner

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// A disk of an earlier deployment has the IDs of this host's member, and only a comparison with a quorum shows that its
// keys differ (see data_history.go). But a host with data starts without a quorum, for example if its link comes up late.
// If that disk has the higher term, it then wins an election, and overwrites the others. So each host records the timeline
// of its member outside of the data directory. That record only makes the host wait. The quorum decides.

// TimelineRelation says how a timeline relates to the one that this host has recorded for its member.
type TimelineRelation string

// The relations. The zero value means that they are related, or that the host has no record.
const (
	TimelineUnrelated TimelineRelation = "unrelated"
	TimelineUnknown   TimelineRelation = "not-shown" // there is none, or it could not be read
)

// lacksOwnTimeline reports whether only a quorum that agrees with the data may let it start.
func (r resuming) lacksOwnTimeline() bool {
	return r.o.HasOtherTimeline && r.o.Disk.Recovery == nil && !r.p.LenientData
}

func (r resuming) describeOtherTimeline() string {
	return fmt.Sprintf("the data in %q lacks the timeline that member %s last had on this host, so it may be from an earlier cluster "+
		"with the same IDs", r.p.DataDir, r.o.Disk.MemberID)
}

// awaitQuorumOnOtherTimeline applies while no quorum answers.
func (r resuming) awaitQuorumOnOtherTimeline() *Plan {
	d := r.o.Disk
	isAlone := Cluster{Members: d.Members}.voterCount() <= 1 // no quorum could ever answer
	isNewCluster := !slices.ContainsFunc(d.Members, Member.Started)
	if !r.lacksOwnTimeline() || isAlone || isNewCluster {
		return nil
	}

	return wait(DataForeign, fmt.Sprintf("%s, and no quorum of cluster %s answers to compare it", r.describeOtherTimeline(), d.ClusterID),
		advice.Of("start the other members, or put this member's own disk back; only if you have given most hosts this earlier data "+
			"on purpose, start etcd on them once with %s=warn", flagDataCheck).If(advice.AsStated))
}

// awaitAgreementOnOtherTimeline applies if the comparison with a quorum shows nothing, as for a disk without any key.
func (r resuming) awaitAgreementOnOtherTimeline() *Plan {
	if !r.lacksOwnTimeline() || !r.listed || r.isCredibleQuorum(r.o.Keys.Agreeing) {
		return nil
	}
	return wait(DataForeign, r.describeOtherTimeline()+", and the other members do not confirm its keys",
		advice.Of("put this member's own disk back; or, to archive this data and join as a new member, run: %s",
			r.p.RepairLine(r.o.Disk.MemberID)).If(advice.AsStated))
}
