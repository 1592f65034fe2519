package patroni

import (
	"math"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// An old Patroni, which is one without LoginFix, fails on current releases of etcd in three ways:
//
//   - With authentication enabled, etcd requires a login to renew a lease, and a member forgets all logins when it
//     restarts. Patroni does not log in again for a renewal. It concludes that it has lost its leader key, and restarts
//     PostgreSQL as a replica, even in failsafe mode. Only pausing Patroni prevents that.
//   - With authentication enabled, etcd requires a login to list the members. At startup, Patroni lists them before it
//     logs in, unless use_proxies is set.
//   - With authentication disabled, etcd rejects a login. Patroni expects that, but does not recognize the error that
//     etcd 3.6 returns.
//
// The last two failures appear only at Patroni's next start, which may be months after the change that caused
// them.

// Change describes a restart of members, an upgrade, or the enabling of authentication. If only Auth and Running
// are set, it describes the current state.
type Change struct {
	Auth        bool // authentication is enabled before the change
	EnablesAuth bool
	Outage      bool             // the cluster has no quorum while a member restarts
	Running     []joiner.Release // the releases of all members
	Replaced    []joiner.Release // the releases of the members that will restart
	Next        joiner.Release   // the release of those members after the restart; it may be unknown
}

// Latest returns a placeholder for the latest release of a minor version, whose patch number is not known here.
func Latest(minor joiner.Version) joiner.Release {
	return joiner.Release{Version: minor, Patch: math.MaxInt32}
}

// Releases returns the releases that the members have reported.
func Releases(members []joiner.Member) (releases []joiner.Release) {
	for _, m := range members {
		if release, err := joiner.ParseRelease(m.Details.Version); err == nil {
			releases = append(releases, release)
		}
	}
	return releases
}

// Verdict lists the clusters that need an operator's help to get through a change.
type Verdict struct {
	Change    Change
	Exposed   []Cluster // the change may demote the primary of these clusters
	Paused    []Cluster // these clusters would be at risk too, but are safe as long as they stay paused
	Obstacles []Obstacle
	// Interrupted has the other clusters whose primary the outage may demote, whatever their version is.
	Interrupted []Cluster
}

// NeedPause returns the clusters that must be paused during the change.
func (v Verdict) NeedPause() []Cluster { return slices.Concat(v.Paused, v.Exposed) }

// Obstacle is a local setting that prevents an old Patroni from starting after a change. The keys in etcd do not
// show these settings.
type Obstacle struct {
	Cluster Cluster
	Login   bool // true: Patroni has credentials, but authentication is disabled; false: it lacks use_proxies, and authentication is enabled
	Certain bool // the node on this host is known to be configured that way
	New     bool // the change moves a member to a release on which the setting is fatal
}

// Judge determines the effect of a change on the clusters. A replica with an old Patroni matters too, because it
// may have become the primary by the time of the change.
func Judge(clusters []Cluster, ch Change) Verdict {
	v := Verdict{Change: ch}
	for _, c := range clusters {
		isOld := !c.hasFix(LoginFix)
		losesLease := isOld && ch.losesLease()
		switch {
		case losesLease && c.isPaused():
			v.Paused = append(v.Paused, c)
		case losesLease:
			v.Exposed = append(v.Exposed, c)
		case ch.Outage && c.demotesInOutage():
			v.Interrupted = append(v.Interrupted, c)
		}
		if o, found := ch.obstacle(c); found && isOld {
			v.Obstacles = append(v.Obstacles, o)
		}
	}

	return v
}

// losesLease reports whether a running old Patroni will be unable to renew its lease after the change.
func (ch Change) losesLease() bool {
	if ch.EnablesAuth { // an old Patroni is not logged in while authentication is disabled; on etcd 3.6 it cannot even have credentials
		return !ch.Auth && ch.affectsOldPatroni()
	}
	return ch.Auth && ch.involves(requiresLogin)
}

// obstacle returns the setting that would prevent a cluster's Patroni from starting. An obstacle that is neither
// certain nor caused by this change is omitted, so that it is not reported at every restart.
func (ch Change) obstacle(c Cluster) (o Obstacle, found bool) {
	if ch.EnablesAuth { // the instructions for resuming already mention both settings
		return o, false
	}

	o, isFatal := Obstacle{Cluster: c, Login: !ch.Auth}, requiresLogin
	if o.Login {
		isFatal = hasNewErrorFormat
	}

	if own := c.Local.Node; own != nil && c.isOldNode(own.Name) {
		o.Certain = !own.UsesProxies
		if o.Login {
			o.Certain = own.HasLogin
		}
	}

	o.New = isFatal(ch.Next) && slices.ContainsFunc(ch.Replaced, func(r joiner.Release) bool { return !isFatal(r) })
	worthReporting := o.Certain || o.New
	return o, worthReporting && ch.involves(isFatal)
}

// affectsOldPatroni reports whether a member runs, or will run, a release on which an old Patroni can fail.
func (ch Change) affectsOldPatroni() bool {
	return ch.involves(requiresLogin) || ch.involves(hasNewErrorFormat)
}

// involves reports whether a member runs, or will run, a release for which trait is true.
func (ch Change) involves(trait func(joiner.Release) bool) bool {
	return trait(ch.Next) || slices.ContainsFunc(ch.Running, trait)
}

// requiresLogin reports whether a release of etcd requires a login to renew a lease and to list the members. It
// returns false for an unknown release.
func requiresLogin(r joiner.Release) bool {
	since, isPatched := map[int64]int64{4: 42, 5: 28, 6: 9}[r.Minor]
	if r.Major == 3 && isPatched {
		return r.Patch >= since
	}
	return hasNewErrorFormat(r)
}

// hasNewErrorFormat reports whether the JSON gateway of a release returns the text of an error only in the "message"
// field.
func hasNewErrorFormat(r joiner.Release) bool {
	if r.Major == 3 {
		return r.Minor >= 6
	}
	return r.Major > 3
}

// isOldNode reports whether a node is registered under that name, and lacks LoginFix.
func (c Cluster) isOldNode(name string) bool {
	return slices.ContainsFunc(c.Nodes, func(n Node) bool {
		_, old := LoginFix.For(n.Version)
		return old && n.Name == name
	})
}

// demotesInOutage reports whether Patroni may demote its primary if etcd is down for longer than retry_timeout.
func (c Cluster) demotesInOutage() bool {
	isFailsafe := c.Failsafe && c.hasFix(failsafeEngages)
	return c.HasNodes() && !c.Paused && !isFailsafe
}

func (c Cluster) isPaused() bool { return c.Paused && len(c.unpausedNodes()) == 0 }

// unpausedNodes returns the names of the nodes that have not noticed a pause.
func (c Cluster) unpausedNodes() (names []string) {
	for _, n := range c.Nodes {
		if !n.Paused {
			names = append(names, n.Name)
		}
	}
	return names
}
