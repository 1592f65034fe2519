package patroni

import (
	"math"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// An old Patroni, which is one without LoginFix, fails on current releases of etcd in three ways:
//
//   - With auth on, etcd wants a login to renew a lease, and a member forgets all logins when it restarts. Patroni does
//     not log in again for a renewal. It takes its leader key for lost, and restarts PostgreSQL as a replica, also in
//     failsafe mode. Only a pause keeps it from that.
//   - With auth on, etcd wants a login to list the members. Patroni lists them at its start before it logs in, unless it
//     has use_proxies.
//   - With auth off, etcd rejects a login. Patroni expects that, but does not recognize the error of etcd 3.6.
//
// The last two show only at Patroni's next start, which may be months after the change of etcd that caused them.

// Change is a restart of members, an upgrade, or the switch to auth. With only Auth and Running, it is the present state.
type Change struct {
	Auth        bool // before the change
	EnablesAuth bool
	Running     []joiner.Release // on all members
	Replaced    []joiner.Release // on those that restart
	Next        joiner.Release   // on those afterwards; it may be unknown
}

// Latest stands for the current release of a minor, whose number is not known here.
func Latest(minor joiner.Version) joiner.Release {
	return joiner.Release{Version: minor, Patch: math.MaxInt32}
}

// Releases returns those that the members have reported.
func Releases(members []joiner.Member) (releases []joiner.Release) {
	for _, m := range members {
		if release, err := joiner.ParseRelease(m.Details.Version); err == nil {
			releases = append(releases, release)
		}
	}
	return releases
}

// Verdict lists the clusters that cannot live with a change by themselves.
type Verdict struct {
	Change    Change
	Exposed   []Cluster // the change may demote the primary
	Paused    []Cluster // safe, but only until they are resumed
	Obstacles []Obstacle
}

// NeedPause returns the clusters that must be paused during the change.
func (v Verdict) NeedPause() []Cluster { return slices.Concat(v.Paused, v.Exposed) }

// Obstacle is a setting with which an old Patroni does not start after a change. The keys in etcd do not show it.
type Obstacle struct {
	Cluster Cluster
	Login   bool // it has a login while auth is off; otherwise it lacks use_proxies while auth is on
	Certain bool // the node on this host has that setting
	New     bool // the change brings such a release to a member
}

// Judge decides what a change does to the clusters. An old replica counts too, because it may be the primary by then.
func Judge(clusters []Cluster, ch Change) Verdict {
	v := Verdict{Change: ch}
	for _, c := range clusters {
		if c.has(LoginFix) {
			continue
		}
		switch {
		case !ch.losesLease():
		case c.isPaused():
			v.Paused = append(v.Paused, c)
		default:
			v.Exposed = append(v.Exposed, c)
		}
		if o, found := ch.obstacle(c); found {
			v.Obstacles = append(v.Obstacles, o)
		}
	}
	return v
}

// losesLease reports whether an old Patroni that runs cannot renew its lease after the change.
func (ch Change) losesLease() bool {
	if ch.EnablesAuth { // on etcd 3.6, it has started without a login
		return !ch.Auth && (ch.meets(wantsLogin) || ch.meets(hasNewErrors))
	}
	return ch.Auth && ch.meets(wantsLogin)
}

// obstacle leaves out a mere possibility that the change does not bring about, so that it is not named at each restart.
func (ch Change) obstacle(c Cluster) (o Obstacle, found bool) {
	if ch.EnablesAuth { // the steps that end the pause name both settings
		return o, false
	}
	o, stops := Obstacle{Cluster: c, Login: !ch.Auth}, wantsLogin
	if o.Login {
		stops = hasNewErrors
	}
	if own := c.Local.Node; own != nil && c.isOld(own.Name) {
		o.Certain = (o.Login && own.HasLogin) || (!o.Login && !own.UsesProxies)
	}
	o.New = stops(ch.Next) && slices.ContainsFunc(ch.Replaced, func(r joiner.Release) bool { return !stops(r) })
	return o, ch.meets(stops) && (o.Certain || o.New)
}

// meets reports whether a member runs, or will run, a release with a trait.
func (ch Change) meets(trait func(joiner.Release) bool) bool {
	return trait(ch.Next) || slices.ContainsFunc(ch.Running, trait)
}

// wantsLogin reports whether a release wants a login to renew a lease and to list the members. It is false for an
// unknown release.
func wantsLogin(r joiner.Release) bool {
	since, isPatched := map[int64]int64{4: 42, 5: 28, 6: 9}[r.Minor]
	if r.Major == 3 && isPatched {
		return r.Patch >= since
	}
	return hasNewErrors(r)
}

// hasNewErrors reports whether the JSON gateway of a release has the text of an error in "message" alone.
func hasNewErrors(r joiner.Release) bool { return r.Major > 3 || (r.Major == 3 && r.Minor >= 6) }

// isOld reports whether a node is registered under that name, and lacks LoginFix.
func (c Cluster) isOld(name string) bool {
	return slices.ContainsFunc(c.Nodes, func(n Node) bool {
		_, old := LoginFix.For(n.Version)
		return old && n.Name == name
	})
}

func (c Cluster) isPaused() bool { return c.Paused && len(c.unpaused()) == 0 }

// unpaused returns the names of the nodes that have not noticed a pause.
func (c Cluster) unpaused() (names []string) {
	for _, n := range c.Nodes {
		if !n.Paused {
			names = append(names, n.Name)
		}
	}
	return names
}
