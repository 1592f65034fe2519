package joiner

import "slices"

// TokenUpdate has the changes that make the token of a group lead to its present members.
type TokenUpdate struct {
	Register *Entry  // this host's member, if it is missing
	Delete   []Entry // the registrations of hosts that are no members
}

// UpdateToken returns what this host's maintain changes in the token. The registrations must have been
// read before the members: a host registers after it was added, and would otherwise seem to have left.
func UpdateToken(p Policy, o Observation) (u TokenUpdate) {
	o.Discovery.Error = "" // what it has are then the registrations of an earlier answer
	d := o.Discovery
	c, _ := o.cluster(o.Disk.ClusterID)
	self, isMember := c.member(o.Disk.MemberID)
	runsHere := isMember && self.Started() && o.Disk.Running
	isOurToken := d.registers() && d.LeadsTo(c.ID)
	if !p.Group || !runsHere || !isOurToken {
		return u
	}
	u.Register = announcement(Policy{Name: self.Name, PeerURLs: self.PeerURLs}, o)
	// A host that came too late to be a founder has registered, and may be waiting for another's join.
	if c.InFlight() || o.sharesToken(p, c) {
		return u
	}
	u.Delete = slices.DeleteFunc(slices.Clone(d.Entries[d.Size:]), c.hasMemberOf)
	return u
}

// sharesToken reports whether another cluster answers that may be the token's, as after a restore beside
// the old one. New hosts must find both, so that they join neither.
func (o Observation) sharesToken(p Policy, c Cluster) bool {
	return slices.ContainsFunc(o.answeringClusters(), func(v View) bool {
		return v.ClusterID != c.ID && (o.Discovery.LeadsTo(v.ClusterID) || o.unchecked(p, v.ClusterID))
	})
}

// hasMemberOf reports whether a registration leads to a member.
func (c Cluster) hasMemberOf(e Entry) bool {
	peer, err := e.Peer()
	return err == nil && slices.ContainsFunc(c.Members, func(m Member) bool { return overlap(peer.URLs, m.PeerURLs) })
}
