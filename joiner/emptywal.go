package joiner

import "fmt"

// bootstrapAgain handles an initial member whose etcd failed after it had created its WAL, but before it wrote the
// first entry. etcd does not bootstrap on an existing WAL: it would run without members, and wait for a leader. If the
// other initial members failed in the same way, there will never be a leader.
//
// etcd writes a vote or an entry to its WAL before sending it to anyone, so an empty WAL proves the same as a bootstrap
// record: this member has never taken part. Once any member has started, this rule does not apply, because etcd then
// receives the log from that member's cluster.
func (o Observation) bootstrapAgain(p Policy) *Plan {
	d, r := o.Disk, o.Disk.Record
	if !d.Unused || r == nil || o.existingClusterAnswers() || o.Heard {
		return nil
	}
	list, err := initialMembersOf(o.Discovery)
	mine := Registration(p.Name, p.PeerURLs, list.token)
	isInitialMember := err == nil && o.Discovery.Error == "" && list.isComplete() && list.has(mine)
	isSameStart := r.Token == list.token && r.MemberID == d.MemberID && d.MemberID.String() == mine.Key
	if !isInitialMember || !isSameStart || d.ClusterID != list.clusterID() {
		return nil
	}
	plan := list.recordStep(mine)
	plan.Text = fmt.Sprintf("%s: %s, and its etcd failed before it wrote anything to its WAL: setting the empty WAL aside, so that etcd bootstraps again", list.source, list.roleText())
	return plan
}
