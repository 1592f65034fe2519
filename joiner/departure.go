package joiner

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Departure is the record that a host of a group writes after the cluster has confirmed the removal
// of its member at a power-off. The data alone often does not show the removal, because the leader
// stops replicating to a member as soon as it has removed it.
type Departure struct {
	Cluster ID        `json:"cluster_id"`
	Member  ID        `json:"member_id"`
	Voters  []Voter   `json:"voters"`        // those that remained
	Time    time.Time `json:"time,omitzero"` // only for display
}

// Voter is a member that remained in the cluster after a Departure.
type Voter struct {
	ID         ID       `json:"id"`
	Name       string   `json:"name,omitempty"`
	PeerURLs   []string `json:"peer_urls"`
	ClientURLs []string `json:"client_urls,omitempty"`
}

// DepartureOf returns the record of a member that has left this cluster.
func (c Cluster) DepartureOf(member ID, at time.Time) Departure {
	d := Departure{Cluster: c.ID, Member: member, Time: at.UTC().Truncate(time.Second)}
	for _, m := range c.Members {
		if m.ID != member && !m.Learner {
			d.Voters = append(d.Voters, Voter{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs})
		}
	}
	return d
}

// hasLeft reports whether the member of this host's data has left for good, so that etcd would exit right after
// starting on that data. In a group, data that shows the removal is accepted in place of the Departure record, which a
// power cut may have prevented. It is not enough that the removal is the last entry of the log, because the other
// members may still need this member's vote to commit that entry.
func (o Observation) hasLeft(p Policy) bool {
	d := o.Disk
	showsRemoval := p.Group && d.Removed
	isRemoved := d.Departure != nil || showsRemoval
	return isRemoved && !d.Recovery.Open() && !o.IsMember()
}

// decideAfterDeparture decides for a host whose member has left. etcd never starts on its data, so the data cannot form
// a second cluster, and it may be archived without the usual confirmation by two members. The data nevertheless stays
// in place until a cluster can admit this host, because a recovery needs it if the last voter never returns.
func (o Observation) decideAfterDeparture(p Policy) *Plan {
	c, found := o.clusterToRejoin()
	if !found {
		return o.awaitLastVoter()
	}
	// The last voter may have moved, and this host may have been given its old address. That voter updates its
	// entry once it runs.
	isInTheWay := func(m Member) bool { return overlap(m.PeerURLs, p.PeerURLs) && m.Health.Reached != "" }
	if i := slices.IndexFunc(c.Members, isInTheWay); i >= 0 {
		return watch(fmt.Sprintf("cluster %s lists member %s, which answers at %s, with a peer URL of this host: waiting until that member has updated its address",
			c.ID, describe(c.Members[i]), c.Members[i].Health.Reached)).withHint(advise("if that member has not moved, give this host other peer URLs (%s)", flagPeerURLs))
	}
	if o.Disk.NoArchive != "" && !p.keepsData() {
		return wait(DataUnarchivable, fmt.Sprintf("%s, and its data in %q cannot be archived: %s", o.Disk.departureText(), p.DataDir, o.Disk.NoArchive),
			"the cluster has a quorum, so delete older archives (*.left-*, *.removed-*), or make room otherwise; this host then joins as a new member")
	}
	plan := handleRemovedMember(p, o, Cluster{ID: o.Disk.ClusterID})
	if plan.Step == StepArchive {
		plan.Cluster = c.ID
	}
	return plan
}

// clusterToRejoin returns the cluster of this host's data if it has a quorum. Otherwise it returns the cluster that
// a new host would join, for example after a restore.
func (o Observation) clusterToRejoin() (Cluster, bool) {
	if c, found := o.cluster(o.Disk.ClusterID); found {
		return c, true
	}
	if c, several := o.clusterToJoin(); c != nil && !several && c.isCertain() {
		return *c, true
	}
	return Cluster{}, false
}

// awaitLastVoter waits for the voters that remained when this host left. If there were several, all but one of them may
// have left later, so this host cannot know which one is the last voter.
func (o Observation) awaitLastVoter() *Plan {
	if d, found := o.relevantDispute(); found {
		return waitForListsToAgree(d)
	}
	voters := o.Disk.remainingVoters()
	whom, boot := "the last voter, which is among ", "boot the hosts of these members"
	if len(voters) == 1 {
		whom, boot = "the last voter, ", "boot the host of that member"
	}
	reason := ClusterUnreachable
	if o.clusterAnswers(o.Disk.ClusterID) {
		reason = ClusterNoQuorum
	}
	text := fmt.Sprintf("%s, and no quorum of that cluster answers: waiting for %s%s%s", o.Disk.departureText(), whom, strings.Join(voters, ", "), o.failureRemark())
	return wait(reason, strings.Join(append([]string{text}, o.sourceErrors()...), "; "),
		boot+"; if the last voter is lost for good, suspend the group's replacements, and run on each host that has data: elastic-etcd recover collect")
}

func (d Disk) departureText() string {
	if d.Departure == nil {
		return fmt.Sprintf("member %s was removed from cluster %s", d.MemberID, d.ClusterID)
	}
	return fmt.Sprintf("member %s left cluster %s when this host powered off", d.MemberID, d.ClusterID)
}

// remainingVoters describes the voters after the removal of this host's member.
func (d Disk) remainingVoters() (described []string) {
	left := Cluster{Members: d.Members}.DepartureOf(d.MemberID, time.Time{})
	if d.Departure != nil {
		left = *d.Departure
	}
	for _, v := range left.Voters {
		described = append(described, fmt.Sprintf("%s at %s", describe(Member{ID: v.ID, Name: v.Name}), quoteFirstURLs(v.PeerURLs)))
	}
	return described
}
