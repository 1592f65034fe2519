package joiner

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// The functions in this file predict whether a later operation would fail. Like RefusedAfterStop, they take the input of
// the next start of a running member, change it as the event would, and ask the real decision. They report nothing for a
// cluster that is degraded or changing, because its state says little about a later day.

// RefusedAfterDiskLoss returns the plan that would keep this host from rejoining with an empty data directory. recorded
// lists the peer URLs that it would try in addition to its sources. With fewer than three voters, the loss of a disk
// calls for a recovery instead.
func RefusedAfterDiskLoss(p Policy, o Observation, recorded []string) (Plan, bool) {
	s, isSteady := steadyStatus(p, o)
	if !isSteady || s.Voters < 3 || !p.mayRemoveMembers() {
		return Plan{}, false
	}

	c := s.Cluster.withStopped(p, s.Own())
	c.Witnesses = filter.Drop(c.Witnesses, func(w Witness) bool { return w.Member == s.Self })
	c.Named = c.lists(recorded) || slices.ContainsFunc(c.Witnesses, func(w Witness) bool { return w.Named })
	if !c.Named && !o.Discovery.LeadsTo(c.ID) {
		return *wait(ClusterUnreachable, "its configuration names none of the other members, and it has not recorded their addresses",
			advice.Of("to record them, run: `elastic-etcd maintain`")), true
	}

	return refusalToJoin(p, o, c)
}

// RefusedOnNewHost returns the plan that would keep a correctly configured new host from joining, even if the cluster had
// room for it.
func RefusedOnNewHost(p Policy, o Observation) (Plan, bool) {
	s, isSteady := steadyStatus(p, o)
	if !isSteady {
		return Plan{}, false
	}

	c := s.Cluster
	c.Named = true
	c.Size = 0
	c.Denied = nil

	const name = "new-host.invalid"
	scheme, _, _ := strings.Cut(s.Own().PeerURLs[0], "://")
	newHost := Policy{
		Name:       name,
		PeerURLs:   []string{scheme + "://" + name + ":2380"},
		Announces:  true,
		Endpoints:  true,
		Strategy:   Replace,
		DeadAfter:  p.DeadAfter,
		Promotes:   true,
		HasSecret:  p.HasSecret,
		AnyVersion: true,
	}
	return refusalToJoin(newHost, Observation{EtcdVersion: c.Version}, c)
}

// RefusedRestore returns the plan that would keep this host from restoring a current snapshot once all members have
// stopped. o.Disk.Short must say whether there is space for it.
func RefusedRestore(p Policy, o Observation) (Plan, bool) {
	s, isSteady := steadyStatus(p, o)
	if !isSteady || s.Cluster.API != "v3" {
		return Plan{}, false
	}

	p.Restore = &Restoring{File: "latest", Version: s.Cluster.Version, Cluster: s.Cluster.ID, Signs: p.HasSecret}
	p.Consents = true
	p.Group = false // the token of a group has checks of its own
	stopped := Observation{Disk: o.Disk, Preflight: o.Preflight, EtcdVersion: o.EtcdVersion, EtcdLacks: o.EtcdLacks}
	stopped.Disk.Running = false

	plan := DecideRestore(p, stopped)
	return plan, plan.Step == StepRefuse
}

// steadyStatus also reports whether all members are healthy voters, and one of them runs on this host.
func steadyStatus(p Policy, o Observation) (Status, bool) {
	s, _ := StatusOf(p, o)
	runsHere := s.Data == OwnMember && o.Disk.Running && len(s.Own().PeerURLs) > 0
	isHealthy := s.Quorum && s.Healthy == len(s.Cluster.Members) && s.Cluster.checkAlarms() == nil
	return s, runsHere && isHealthy
}

// refusalToJoin is a dry run of a host without data that sees only c. A full cluster is the operator's choice, and a
// wait counts only if it would never end.
func refusalToJoin(p Policy, o Observation, c Cluster) (Plan, bool) {
	c.Lock = nil
	c.RestartLock = nil
	c.PendingJoin = nil

	o.Disk = Disk{State: DiskFresh}
	o.Clusters = []Cluster{c}
	o.Views = nil
	o.Elapsed = p.DeadAfter + resumeGrace

	plans := Predict(p, o)
	last := plans[len(plans)-1]
	isRefused := last.Step == StepRefuse && last.Reason != ClusterFull
	waitsForever := last.Reason == ClusterForeign || last.Reason == MemberUndialable
	return last, isRefused || waitsForever
}
