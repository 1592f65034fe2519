package maintain

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// Comparison is the result of comparing the hashes of a cluster's members. It is stored on each host and in the
// cluster, so its format must stay compatible.
type Comparison struct {
	Tried    time.Time `json:"tried"`
	Compared time.Time `json:"compared,omitzero"` // the last attempt that had a result
	Revision int64     `json:"revision,omitempty"`
	// Differing are the members whose hash differs from that of the majority.
	Differing []Suspect `json:"differing,omitempty"`
	// Tied is true if no hash has a majority. Differing then lists all members.
	Tied bool `json:"tied,omitempty"`
	// The cluster's record is the Comparison that is stored in the cluster. Recorded is the value of Tried in that
	// record when this host last read it. Adopted is when this host copied another host's result from the record, or
	// zero. Both are stored only on the host.
	Recorded time.Time `json:"recorded,omitzero"`
	Adopted  time.Time `json:"adopted,omitzero"`
}

// Suspect is a member whose data differs.
type Suspect struct {
	ID   joiner.ID `json:"id"`
	Name string    `json:"name"`
}

// Suspects returns the members that differ, with their IDs and names.
func (c Comparison) Suspects() (members []joiner.Member) {
	for _, s := range c.Differing {
		members = append(members, joiner.Member{ID: s.ID, Name: s.Name})
	}
	return members
}

// isDue reports whether it is time to compare again. That is after a day, or after an hour if the last attempt found a
// difference or had no result. If the last attempt seems to be in the future, the clock was wrong, and a comparison is
// due too.
func (c Comparison) isDue(now time.Time) bool {
	every := 24 * time.Hour
	if len(c.Differing) > 0 || !c.Compared.Equal(c.Tried) {
		every = time.Hour
	}
	since := cmp.Or(c.Adopted, c.Tried)
	return now.Sub(since) >= every || now.Before(since)
}

// forCluster returns the form that is stored in the cluster.
func (c Comparison) forCluster() Comparison {
	c.Recorded = time.Time{}
	c.Adopted = time.Time{}
	return c
}

// adopt returns the record from the cluster if this host has not seen that record before, and otherwise c. The times in
// the record come from another host's clock, so they are used only to recognize the record.
func (c Comparison) adopt(record Comparison, now time.Time) Comparison {
	if record.Tried.IsZero() || record.Tried.Equal(c.Recorded) {
		return c
	}
	record.Recorded = record.Tried
	record.Adopted = now
	return record
}

// limitedToVoters keeps only the suspects that are still voters, and updates their names from the member list. If there is only
// one voter, it is not a suspect, because there is no member that it could differ from.
func (c Comparison) limitedToVoters(members []joiner.Member) Comparison {
	suspects := c.Differing
	voters := votersOf(members)
	c.Differing = nil
	for _, m := range voters {
		if len(voters) > 1 && slices.ContainsFunc(suspects, func(s Suspect) bool { return s.ID == m.ID }) {
			c.Differing = append(c.Differing, Suspect{m.ID, m.Name})
		}
	}
	return c
}

func votersOf(members []joiner.Member) []joiner.Member {
	return filter.Drop(members, func(m joiner.Member) bool { return m.Learner })
}

// whyNotCompare returns why it is unsafe for a member to pause and compute a hash now, or "" if it is safe. The cluster
// must have a quorum. If forced (--hashes=now), the hashes are compared even in a cluster that has two voters, or that
// cannot store the membership lock.
func whyNotCompare(s joiner.Status, forced bool) string {
	c := s.Cluster
	for _, m := range votersOf(c.Members) {
		if !s.IsHealthy(m) || !m.Health.QuorumConfirmed {
			return namesOf([]joiner.Member{m}) + " is not caught up with the leader, or does not answer this host"
		}
	}

	switch holder, held := c.Holder(); {
	case held:
		return fmt.Sprintf("host %q has the restart lock, and its etcd may stop at any time", holder.Name)
	case c.InFlight() && c.Lock.Unclear != "":
		return "the membership lock cannot be read: " + c.Lock.Unclear
	case c.InFlight():
		return fmt.Sprintf("host %q has taken the membership lock to %s", c.Lock.Name, c.Lock.Purpose)
	case forced:
		return ""
	case s.Voters < 3:
		return "every voter is needed for the quorum"
	case len(s.Alarms()) > 0:
		return "the cluster has the alarm " + strings.Join(s.Alarms(), ", ")
	}

	return c.NoLock
}

// compareCopies compares the hashes that are comparable, and returns the result and the IDs of the members that were compared.
// Fewer than two hashes give no result. Members that have not reached the revision of the comparison have no hash for
// it, and are treated as if they all had the same special hash.
func compareCopies(copies etcdapi.DataHashes, now time.Time) (c Comparison, compared []joiner.ID) {
	c = Comparison{Tried: now, Compared: now, Revision: copies.Revision}
	var hashed, behind []etcdapi.Copy
	for _, one := range copies.Of {
		switch {
		case one.Err != nil:
		case one.Short:
			behind = append(behind, one)
		default:
			hashed = append(hashed, one)
		}
	}

	content := func(c etcdapi.Copy) int64 {
		if c.Short {
			return -1
		}
		return int64(c.Hash)
	}

	// A hash covers the history since the last compaction, so only hashes with the same compaction revision are
	// comparable.
	candidates := append(largestGroup(hashed, func(c etcdapi.Copy) int64 { return c.Compacted }), behind...)
	most := largestGroup(candidates, content)
	c.Tied = len(most) < len(candidates) && 2*len(most) <= len(candidates)
	for _, one := range candidates {
		compared = append(compared, one.Member)
		if c.Tied || content(one) != content(most[0]) {
			i := slices.IndexFunc(copies.Members, func(m joiner.Member) bool { return m.ID == one.Member })
			c.Differing = append(c.Differing, Suspect{one.Member, copies.Members[i].Name})
		}
	}

	return c, compared
}

func largestGroup(copies []etcdapi.Copy, key func(etcdapi.Copy) int64) (largest []etcdapi.Copy) {
	groups := map[int64][]etcdapi.Copy{}
	for _, c := range copies {
		group := append(groups[key(c)], c)
		groups[key(c)] = group
		if len(group) > len(largest) {
			largest = group
		}
	}
	return largest
}

// missingVotersError returns why voters are missing from the comparison, or nil.
func missingVotersError(copies etcdapi.DataHashes) error {
	_, compared := compareCopies(copies, time.Time{})
	var reasons []error
	for _, m := range votersOf(copies.Members) {
		i := slices.IndexFunc(copies.Of, func(c etcdapi.Copy) bool { return c.Member == m.ID })
		if !slices.Contains(compared, m.ID) {
			reasons = append(reasons, fmt.Errorf("%s: %w", namesOf([]joiner.Member{m}), cmp.Or(copies.Of[i].Err, etcdapi.ErrCompacted)))
		}
	}
	return errors.Join(reasons...)
}

// afterAttempt returns the comparison to store after a new attempt. An attempt has a result if it compared all voters, or
// found a difference. A member stops being a suspect once its hash matches the others, or once it is removed from the
// cluster. A suspect that is merely down stays a suspect.
func (c Comparison) afterAttempt(copies etcdapi.DataHashes, now time.Time) Comparison {
	next, compared := compareCopies(copies, now)
	complete := len(compared) > 0 && missingVotersError(copies) == nil
	if !complete && len(next.Differing) == 0 {
		c.Tried = now
		c.Adopted = time.Time{}
		return c
	}

	for _, s := range c.Differing {
		if !slices.Contains(compared, s.ID) {
			next.Differing = append(next.Differing, s)
		}
	}

	next.Recorded = c.Recorded
	return next.limitedToVoters(copies.Members)
}
