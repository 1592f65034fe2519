package joiner

import "slices"

// TokenUpdate holds the changes that make the token of a group lead to its current members.
type TokenUpdate struct {
	Register *Entry  // this host's member, if it is missing
	Delete   []Entry // the registrations of hosts that are not members
}

// UpdateToken returns the changes that maintain on this host makes to the token. The registrations must have been
// read before the member list: a host registers after it was added, and would otherwise appear to have left.
func UpdateToken(p Policy, o Observation) (u TokenUpdate) {
	o.Discovery.Error = "" // after an error, the registrations are those of an earlier answer
	d := o.Discovery
	c, _ := o.cluster(o.Disk.ClusterID)
	self, isMember := c.member(o.Disk.MemberID)
	runsHere := isMember && self.Started() && o.Disk.Running
	isOurToken := d.hasRegistrations() && d.LeadsTo(c.ID)
	if !p.Group || !runsHere || !isOurToken {
		return u
	}
	u.Register = registrationAfterJoin(Policy{Name: self.Name, PeerURLs: self.PeerURLs}, o)
	// A host that came too late to be an initial member has registered, and may be waiting for another host's join.
	if c.InFlight() || o.sharesToken(p, c) {
		return u
	}
	u.Delete = slices.DeleteFunc(slices.Clone(d.Entries[d.Size:]), c.hasMemberOf)
	return u
}

// sharesToken reports whether another cluster answers that may belong to the token, for example after a restore
// while the old cluster still runs. New hosts must find both clusters, so that they join neither.
func (o Observation) sharesToken(p Policy, c Cluster) bool {
	return slices.ContainsFunc(o.answeringClusters(), func(v View) bool {
		mayBeOfToken := o.Discovery.LeadsTo(v.ClusterID) || o.isUncheckedSuccessor(p, v.ClusterID)
		return v.ClusterID != c.ID && mayBeOfToken
	})
}

// hasMemberOf reports whether a registration leads to a member.
func (c Cluster) hasMemberOf(e Entry) bool {
	peer, err := e.Peer()
	return err == nil && slices.ContainsFunc(c.Members, func(m Member) bool { return overlap(peer.URLs, m.PeerURLs) })
}
