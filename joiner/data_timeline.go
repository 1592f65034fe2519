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

// awaitQuorumOnOtherTimeline applies only while no quorum answers.
func (r resuming) awaitQuorumOnOtherTimeline() *Plan {
	d := r.o.Disk
	isAlone := Cluster{Members: d.Members}.voterCount() <= 1 // no quorum could ever answer
	isNewCluster := !slices.ContainsFunc(d.Members, Member.Started)
	if !r.o.HasOtherTimeline || isAlone || isNewCluster || d.Recovery != nil || r.p.LenientData {
		return nil
	}

	return wait(DataForeign,
		fmt.Sprintf("the data in %q lacks the timeline that member %s last had on this host, so it may be from an earlier cluster "+
			"with the same IDs, and no quorum of cluster %s answers to compare it", r.p.DataDir, d.MemberID, d.ClusterID),
		advice.Of("start the other members, or put this member's own disk back; only if you have given most hosts this earlier data "+
			"on purpose, start etcd on them once with %s=warn", flagDataCheck).If(advice.AsStated))
}
