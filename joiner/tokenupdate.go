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
	isOurToken := d.registers() && d.Founded(c.ID)
	if !p.Group || !runsHere || !isOurToken {
		return u
	}
	u.Register = announcement(Policy{Name: self.Name, PeerURLs: self.PeerURLs}, o)
	if c.InFlight() { // a host that came too late to be a founder has registered, and may be waiting to join
		return u
	}
	u.Delete = slices.DeleteFunc(slices.Clone(d.Entries[d.Size:]), c.hasMemberOf)
	return u
}

// hasMemberOf reports whether a registration leads to a member.
func (c Cluster) hasMemberOf(e Entry) bool {
	peer, err := e.Peer()
	return err == nil && slices.ContainsFunc(c.Members, func(m Member) bool { return overlap(peer.URLs, m.PeerURLs) })
}
