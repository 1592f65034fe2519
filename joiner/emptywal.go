package joiner

import "fmt"

// bootstrapAgain handles an initial member whose etcd failed after it had created its WAL, and before
// it wrote the first entry. etcd does not bootstrap on an existing WAL: it would run without members,
// and wait for a leader. If the other initial members failed in the same way, there will be none.
//
// etcd writes a vote or an entry to its WAL before it tells anyone, so an empty WAL proves what a
// founder record proves. Once any member has started, its cluster fills the WAL instead.
func (o Observation) bootstrapAgain(p Policy) *Plan {
	d, r := o.Disk, o.Disk.Record
	if !d.Unused || r == nil || o.hearsCluster() || o.Heard {
		return nil
	}
	list, err := founders(o.Discovery)
	mine := Registration(p.Name, p.PeerURLs, list.token)
	isInitialMember := err == nil && o.Discovery.Error == "" && list.complete() && list.has(mine)
	isSameStart := r.Token == list.token && r.MemberID == d.MemberID && d.MemberID.String() == mine.Key
	if !isInitialMember || !isSameStart || d.ClusterID != list.clusterID() {
		return nil
	}
	plan := list.recording(mine)
	plan.Text = fmt.Sprintf("%s: %s, and its etcd failed before it wrote anything to its WAL: setting the empty WAL aside, so that etcd bootstraps again", list.source, list.place())
	return plan
}
