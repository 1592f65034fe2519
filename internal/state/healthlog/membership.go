package healthlog

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/joiner"
)

// voters returns the voters if this host is part of a group. Without a quorum, it returns the last known ones.
func (s Source) voters(last []incident.Member) (voters []incident.Member) {
	if !s.Policy.Group {
		return nil
	}
	if s.Store == nil {
		return last
	}
	for _, m := range s.Cluster.Members {
		if !m.Learner && m.Started() {
			voters = append(voters, incident.Member{ID: m.ID, Name: m.Name})
		}
	}
	return voters
}

// voterIDs returns the voters in the cluster's member list. If no member answered, it uses the list in the data
// directory.
func (s Source) voterIDs() (ids []joiner.ID) {
	members := s.Cluster.Members
	if len(members) == 0 {
		members = s.Disk.Members
	}
	for _, m := range members {
		if !m.Learner {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// isJoining reports whether a member of a group has not started yet, so that no keepalives are expected from it.
func (s Source) isJoining(id joiner.ID) bool {
	return s.Policy.Group && len(s.Cluster.Members) > 0 && !s.member(id).Started()
}

// voterChanges compares the voters of two samples. A removed voter counts as having left only if it was connected at
// the first sample. Otherwise it was already down, so its removal was not planned.
func voterChanges(last, now []incident.Member, connected []joiner.ID) (left, joined []incident.Member) {
	if len(last) == 0 || len(now) == 0 {
		return nil, nil
	}
	has := func(list []incident.Member, id joiner.ID) bool {
		return slices.ContainsFunc(list, func(m incident.Member) bool { return m.ID == id })
	}
	for _, m := range last {
		if !has(now, m.ID) && slices.Contains(connected, m.ID) {
			left = append(left, m)
		}
	}
	for _, m := range now {
		if !has(last, m.ID) {
			joined = append(joined, m)
		}
	}
	return left, joined
}
