package maintain

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

const fullPercent = joiner.FullPercent

// noSpacePlan is the plan of maintain --nospace. It has no members if there is nothing to do.
type noSpacePlan struct {
	members  []joiner.Member // the members to defragment, the leader last
	warnings []string
}

// planNoSpace decides how to free the space of a cluster with a quorum.
func planNoSpace(s joiner.Status) (p noSpacePlan, err error) {
	alarms := s.Alarms()
	alarmed := slices.Contains(alarms, joiner.AlarmNoSpace)
	switch {
	case slices.Contains(alarms, joiner.AlarmRecovery):
		return p, exit.Refused(errors.New("a recovery is not complete: run the same elastic-etcd recover command again"))
	case slices.Contains(alarms, "CORRUPT"):
		return p, exit.Refused(advice.Errorf("the alarm CORRUPT is raised, under which etcd does not compact, " +
			"and this command never clears it: " +
			"find the member with wrong data (elastic-etcd maintain --hashes=now), remove it, then run: " +
			"`etcdctl alarm disarm`"))
	case !alarmed && len(fullMembers(s.Cluster)) == 0:
		return p, nil
	}

	if err := checkSafeToDefragment(s, alarmed); err != nil {
		return p, err
	}

	var leader []joiner.Member
	for _, m := range s.Cluster.Members {
		switch {
		case !m.Started():
		case !hasAnswered(m):
			p.warnings = append(p.warnings, nameOf(m)+" does not answer, and is left out: if it raises the alarm again when it is back, run this command again")
		case m.Learner:
			p.warnings = append(p.warnings, nameOf(m)+" is a learner, which etcd does not defragment")
		case m.ID == s.Cluster.Leader:
			leader = append(leader, m)
		default:
			p.members = append(p.members, m)
		}
	}

	p.members = append(p.members, leader...)
	if len(p.members) == 0 {
		return p, exit.NotNow(errors.New("no voter reported its database size: see elastic-etcd status"))
	}

	if defect := defragRisk(s.Cluster); defect != "" {
		p.warnings = append(p.warnings, defect+"; all members are caught up, so none needs a snapshot")
	}

	return p, nil
}

// checkSafeToDefragment returns an error if it is unsafe to defragment any member now. It is checked again before each member.
// During the alarm, a member that is down is no obstacle, because the cluster accepts no writes anyway, and that
// member may never return.
func checkSafeToDefragment(s joiner.Status, alarmed bool) error {
	behind := filter.Drop(s.Cluster.Members, func(m joiner.Member) bool { return !m.Started() || isCaughtUp(s, m) })
	defect := defragRisk(s.Cluster)
	_, hasRestartLock := s.Cluster.Holder()
	hasMembershipLock := s.Cluster.Lock != nil && s.Cluster.Lock.Left > 0
	busy := hasRestartLock || hasMembershipLock
	switch {
	case len(behind) > 0 && defect != "":
		return exit.NotNow(fmt.Errorf("%s; not all members are caught up: start or remove %s, and run this command again", defect, namesOf(behind)))
	case len(behind) > 0 && !alarmed:
		return exit.NotNow(fmt.Errorf("the cluster still accepts writes, and not all members are caught up: start or remove %s first", namesOf(behind)))
	case busy && !alarmed:
		return exit.NotNow(errors.New("the cluster still accepts writes, " +
			"and another host has the restart lock or is changing the membership: see elastic-etcd status"))
	}

	return nil
}

// defragRisk describes the first voter whose release of etcd can corrupt its data if it receives a raft snapshot
// during a defragmentation. It returns "" if there is none. A member without peers is not at risk, because it
// receives no snapshots.
func defragRisk(c joiner.Cluster) string {
	for _, m := range c.Members {
		if d, has := m.DefragDefect(); has && !m.Learner && len(c.Members) > 1 {
			return fmt.Sprintf("etcd %s of %s has a defect (%s): %s", m.Details.Version, nameOf(m), d.Name, d.Effect)
		}
	}
	return ""
}

// nextLeader returns the voter that should lead while m is defragmented. It returns false if m is not the leader, or
// if no other voter can take over.
func nextLeader(s joiner.Status, m joiner.Member) (joiner.Member, bool) {
	if m.ID != s.Cluster.Leader {
		return joiner.Member{}, false
	}

	// The leader is defragmented last, so a member that is still full loses nothing by that.
	isFull := func(other joiner.Member) bool {
		return len(fullMembers(joiner.Cluster{Members: []joiner.Member{other}})) > 0
	}
	if next, found := s.Cluster.Successor(isFull); found {
		return next, true
	}
	return s.Cluster.Successor(hasAnswered)
}

// fullMembers returns the members that are known to be near their quota.
func fullMembers(c joiner.Cluster) []joiner.Member {
	return filter.Keep(c.Members, func(m joiner.Member) bool {
		percent, known := m.Details.QuotaPercent()
		return known && percent >= fullPercent
	})
}

// isCaughtUp reports whether a member answers this host and is healthy.
func isCaughtUp(s joiner.Status, m joiner.Member) bool { return hasAnswered(m) && s.IsHealthy(m) }

// hasAnswered reports whether a member has returned its status on its client port.
func hasAnswered(m joiner.Member) bool { return m.Details.DBSize > 0 }

func nameOf(m joiner.Member) string { return fmt.Sprintf("member %s (%q)", m.ID, m.Name) }

func namesOf(members []joiner.Member) string {
	names := make([]string, len(members))
	for i, m := range members {
		names[i] = nameOf(m)
	}
	return strings.Join(names, ", ")
}

// describeSize describes the size of a member's database, relative to its quota if that is known.
func describeSize(m joiner.Member) string {
	d := m.Details
	if percent, known := d.QuotaPercent(); known {
		return fmt.Sprintf("%s, %d%% of its quota of %s", format.Bytes(d.DBSize), percent, format.Bytes(d.DBQuota))
	}
	return format.Bytes(d.DBSize)
}
