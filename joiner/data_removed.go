package joiner

// etcd exits when it learns that its member was removed, and a start then joins as a new member. Whether that start happens
// must not depend on Restart= or on etcd's exit status. A member that was removed as dead joins again by itself. One that
// an operator has retired stays out until someone starts it.

// wasRetired reports whether this host's removed member was alive at its removal, in which case it has received that
// log entry. A paused member may find the entry in its socket later, so a record of an eviction takes precedence. In a
// group, a host is retired by terminating it.
func (o Observation) wasRetired(p Policy) bool {
	sawRemoval := o.Disk.Removed || o.Disk.RemovalLogged
	return sawRemoval && !o.Evicted && !p.Group
}

// ShouldRejoin reports whether this host's member was removed as dead, so that its etcd should be started again after it has exited.
func ShouldRejoin(p Policy, o Observation) bool {
	p.AutoRestart = true
	// The caller may run in a sandbox. The start checks these again, and names what is in the way.
	o.Disk.ReadOnly, o.Disk.NoArchive, o.Disk.Short = "", "", ""
	return Decide(p, o).Reason == DataRemoved
}
