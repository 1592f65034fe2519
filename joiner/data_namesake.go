package joiner

import (
	"fmt"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// A host without data knows its member only by the peer URLs in its settings. If those were copied from another host,
// its commands would remove that host's member, or take and release its locks. But a script on the member's own host
// that names a wrong data directory has no data either. Only Observation.RunsElsewhere tells the two apart.

// namesake returns the member that has this host's peer URLs, if nothing shows that it runs on this machine.
func (o Observation) namesake(c Cluster) (Member, bool) {
	m, listed := c.member(o.RunsElsewhere)
	return m, listed && m.Started()
}

// livingNamesake is like namesake, for a member that is alive, or whose host has announced that it comes back.
func (o Observation) livingNamesake(p Policy, c Cluster) (Member, bool) {
	m, found := o.namesake(c)
	return m, found && (verdictOn(p, c, m) == alive || c.isRestarting(m))
}

// isRestarting reports whether the host of a member has a restart lock whose lease has not expired.
func (c Cluster) isRestarting(m Member) bool {
	return c.Lock != nil && c.Lock.Purpose == ToStop && sameURLs(c.Lock.PeerURLs, m.PeerURLs)
}

// checkNotNamesake lets a host remove a member that may be another host's only once that member is dead, as evict does.
func (l leaving) checkNotNamesake() *Plan {
	m, found := l.o.namesake(l.c)
	if !found {
		return nil
	}

	text := fmt.Sprintf("this host has the peer URLs of member %s in its settings, but neither that address "+
		"nor its data (data directory %q)", describe(m), l.p.DataDir)
	switch verdictOn(l.p, l.c, m) {
	case dead:
		if l.c.isRestarting(m) {
			return l.c.waitForLock()
		}
		return nil
	case unknowable:
		return waitForEvidence(l.c, m)
	case alive:
		onItsHost := advice.Of("to remove that member, run `elastic-etcd leave` on its host").OnHosts(m.plainName())
		return refuse(LeaveUnclear, text+", and the member is running on another machine",
			advice.Of("if the settings were copied, this host is not a member, and need not leave; %s; "+
				"if its etcd does run here, pass its data directory (%s)", onItsHost.If(advice.AsStated), flagDataDir))
	}
	return watch(text + ": watching whether it runs on another machine")
}

// namesakeRun is the Lock.Run of a host that has the name and the peer URLs of another host's member.
const namesakeRun = "namesake"

// withOwnLocks keeps a host with another host's settings from taking the locks of that host for its own.
func (p Policy) withOwnLocks(o Observation, c Cluster) Policy {
	_, hasCopiedSettings := o.livingNamesake(p, c)
	_, hasCopiedData := o.Disk.originalMember(p, c)
	p.isNamesake = hasCopiedSettings || (hasCopiedData && c.lists(p.ownerURLs()))
	return p
}
