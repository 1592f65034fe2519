package joiner

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// An administrator may add this host as the second voter of a single-member cluster (etcdctl member add). That
// cluster has no quorum until this host's etcd runs, so no quorum can confirm the member list. This host then
// relies on the list of the first member alone.
//
// No write is lost that way. Every commit since the add needs both voters, so the first member knows of every later
// membership change. That is not true if the first member has restarted: until it has a quorum, it may report an
// outdated member list. In that state only its peer port answers, so this host accepts the list only from the client
// port.

// joinAsSecondVoter replaces a plan that waits for a quorum, if this host is the second voter of a
// cluster of one.
func (o Observation) joinAsSecondVoter(p Policy, plan *Plan) *Plan {
	j, one, mine, found := o.clusterOfOne(p)
	if !found || !slices.Contains([]Reason{ClusterNoQuorum, FounderLostDisk, FoundersDiffer}, plan.Reason) || !o.allViewsAgree(j.c) {
		return plan
	}
	if f, silent := o.unreachableOutside(j.c); silent {
		return plan.withHint(advise("%s lists this host as the second voter of that cluster, but a newer list may be at %s: start the etcd there, or remove that address from the settings of this host", one.Health.Reached, f.URL))
	}
	if one.Name == p.Name {
		return j.handleNameConflict(one)
	}
	if plan := first(func() *Plan { return j.checkBeforeAdopting(mine) }, func() *Plan { return o.refuseMembersReturnAmong(j.c.ID, []Member{one}) }); plan != nil {
		return plan
	}
	ran := o.Disk.Record != nil && o.Disk.Record.Spent
	if behind, known := one.Details.Unapplied(); ran || !known || behind > 0 { // known only from the client port
		return plan.withHint(advise("this host is the second voter of that cluster; if its etcd has never run as %s, start it once by hand, as the user of etcd: %s; when the cluster serves, stop it, and start the unit",
			mine.label(), etcdCommand(*j.emitJoin(mine, "").Config)))
	}
	return j.emitJoin(mine, fmt.Sprintf("cluster %s lists this host as %s, which has never run, and has no quorum without it: joining as its second voter", j.c.ID, mine.label()))
}

// etcdCommand returns the command that starts etcd by hand with this configuration.
func etcdCommand(c EtcdConfig) string {
	listen := slices.Clone(c.InitialAdvertisePeerURLs)
	for i, u := range listen {
		if own, err := url.Parse(u); err == nil && !areAllIPAddresses([]string{u}) { // etcd can only listen on IP addresses
			listen[i] = own.Scheme + "://0.0.0.0:" + own.Port()
		}
	}
	command := "etcd --listen-peer-urls=" + shellQuote(strings.Join(listen, ","))
	for _, s := range c.Settings() {
		if s.Value != "" {
			command += " --" + s.Flag + "=" + shellQuote(s.Value)
		}
	}
	if strings.Contains(command, "=https:") {
		command += " and the --peer-...-file flags of its unit"
	}
	return command
}

// clusterOfOne returns the cluster that is waiting for this host as its second voter. It also returns the first member
// of that cluster (one) and the entry of this host (mine).
func (o Observation) clusterOfOne(p Policy) (j joining, one, mine Member, found bool) {
	for _, v := range o.Views {
		if len(v.Members) != 2 {
			continue
		}
		one, mine = v.Members[0], v.Members[1]
		if one.isEntryOf(p) {
			one, mine = mine, one
		}
		c := Cluster{ID: v.ClusterID, From: v.From, Named: v.Named, Version: one.Version, Members: v.Members,
			Word: Word{{URL: one.Health.Reached, Member: one.ID, Verified: v.Verified, Named: v.Named}}}
		if mine.isEntryOf(p) && one.Started() && !one.Learner && one.Health.Reached != "" && o.mayJoin(c) {
			return joining{p, o, c}, one, mine, true
		}
	}
	return joining{}, Member{}, Member{}, false
}

// isEntryOf reports whether a member is a voter that was added for this host and has never run. Initial members are
// excluded, because they have a name from the beginning.
func (m Member) isEntryOf(p Policy) bool {
	return sameURLs(m.PeerURLs, p.PeerURLs) && m.Name == "" && !m.Started() && !m.Learner && m.Health.Reached == ""
}

// allViewsAgree reports whether every answer contains the member list of this cluster, and none claims a quorum.
func (o Observation) allViewsAgree(c Cluster) bool {
	list := Testimony{Cluster: c.ID, Members: c.Members}.agreementKey()
	return len(o.Clusters) == 0 && !slices.ContainsFunc(o.Views, func(v View) bool {
		return v.Claims || Testimony{Cluster: v.ClusterID, Members: v.Members}.agreementKey() != list
	})
}

// unreachableOutside returns a configured address that does not answer and is not on any host of this cluster.
func (o Observation) unreachableOutside(c Cluster) (Failure, bool) {
	i := slices.IndexFunc(o.Failures, func(f Failure) bool {
		answers := slices.ContainsFunc(o.Views, func(v View) bool { return v.From == f.URL })
		return f.Named && !answers && !slices.ContainsFunc(c.Members, func(m Member) bool { return onHosts(f.URL, slices.Concat(m.PeerURLs, m.ClientURLs)) })
	})
	if i < 0 {
		return Failure{}, false
	}
	return o.Failures[i], true
}
