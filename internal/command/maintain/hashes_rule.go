package maintain

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// Comparison is what is known of the hashes of a cluster. It is a stored format, on each host and in
// the cluster.
type Comparison struct {
	Tried    time.Time `json:"tried"`
	Compared time.Time `json:"compared,omitzero"` // the last attempt that had a result
	Revision int64     `json:"revision,omitempty"`
	// Differing are the members whose hash is not that of most others.
	Differing []Suspect `json:"differing,omitempty"`
	// Tied reports that no hash has a majority, so that Differing has all members.
	Tied bool `json:"tied,omitempty"`
	// Recorded is Tried of the record that this host last saw in the cluster. Adopted is when this host
	// took the result over from another one, or zero. Both are stored only on the host.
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

// due reports whether to compare again: after a day, or after an hour if the last attempt found a
// difference or had no result. A time in the future comes from a wrong clock.
func (c Comparison) due(now time.Time) bool {
	every := 24 * time.Hour
	if len(c.Differing) > 0 || !c.Compared.Equal(c.Tried) {
		every = time.Hour
	}
	since := cmp.Or(c.Adopted, c.Tried)
	return now.Sub(since) >= every || now.Before(since)
}

// shared returns the record for the cluster.
func (c Comparison) shared() Comparison {
	c.Recorded, c.Adopted = time.Time{}, time.Time{}
	return c
}

// adopt takes over a record that this host has not seen before. Its times are those of another host's
// clock, so they only identify it.
func (c Comparison) adopt(record Comparison, now time.Time) Comparison {
	if record.Tried.IsZero() || record.Tried.Equal(c.Recorded) {
		return c
	}
	record.Recorded, record.Adopted = record.Tried, now
	return record
}

// among keeps the suspects that are still voters, under the names in the member list. The only voter
// differs from nobody.
func (c Comparison) among(members []joiner.Member) Comparison {
	suspects, voters := c.Differing, votersOf(members)
	c.Differing = nil
	for _, m := range voters {
		if len(voters) > 1 && slices.ContainsFunc(suspects, func(s Suspect) bool { return s.ID == m.ID }) {
			c.Differing = append(c.Differing, Suspect{m.ID, m.Name})
		}
	}
	return c
}

func votersOf(members []joiner.Member) []joiner.Member {
	return slices.DeleteFunc(slices.Clone(members), func(m joiner.Member) bool { return m.Learner })
}

// whyNotCompare returns why no member may pause for a hash now, or "". The cluster has a quorum. On request
// it is also compared if it has two voters, or cannot record an intent.
func whyNotCompare(s joiner.Status, forced bool) string {
	c := s.Cluster
	for _, m := range votersOf(c.Members) {
		if !s.Takes(m) || !m.Health.QuorumConfirmed {
			return namesOf([]joiner.Member{m}) + " is not caught up with the leader, or does not answer this host"
		}
	}
	switch holder, held := c.Holder(); {
	case held:
		return fmt.Sprintf("host %q has the restart lock, and its etcd may stop at any time", holder.Name)
	case c.InFlight() && c.Intent.Unclear != "":
		return "the membership lock cannot be read: " + c.Intent.Unclear
	case c.InFlight():
		return fmt.Sprintf("host %q has taken the membership lock to %s", c.Intent.Name, c.Intent.Purpose)
	case forced:
		return ""
	case s.Voters < 3:
		return "every voter is needed for the quorum"
	case len(s.Alarms()) > 0:
		return "the cluster has the alarm " + strings.Join(s.Alarms(), ", ")
	}
	return c.NoIntent
}

// judge compares the hashes that can be compared, and returns whose those are. Fewer than two
// are no result. Members that are short of the revision count as having one hash of their own.
func judge(copies etcdapi.Copies, now time.Time) (c Comparison, compared []joiner.ID) {
	c = Comparison{Tried: now, Compared: now, Revision: copies.Revision}
	var hashed, short []etcdapi.Copy
	for _, one := range copies.Of {
		switch {
		case one.Err != nil:
		case one.Short:
			short = append(short, one)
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
	alike := append(largestGroup(hashed, func(c etcdapi.Copy) int64 { return c.Compacted }), short...) // a hash covers the history since then
	most := largestGroup(alike, content)
	c.Tied = len(most) < len(alike) && 2*len(most) <= len(alike)
	for _, one := range alike {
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

// notCompared returns why voters are missing from the comparison, or nil.
func notCompared(copies etcdapi.Copies) error {
	_, compared := judge(copies, time.Time{})
	var reasons []error
	for _, m := range votersOf(copies.Members) {
		i := slices.IndexFunc(copies.Of, func(c etcdapi.Copy) bool { return c.Member == m.ID })
		if !slices.Contains(compared, m.ID) {
			reasons = append(reasons, fmt.Errorf("%s: %w", namesOf([]joiner.Member{m}), cmp.Or(copies.Of[i].Err, etcdapi.ErrCompacted)))
		}
	}
	return errors.Join(reasons...)
}

// after returns what to remember after a new attempt. It has a result if all voters were compared, or if
// it has found a difference. A suspect is cleared by an equal hash or by its removal, not by being down.
func (c Comparison) after(copies etcdapi.Copies, now time.Time) Comparison {
	next, compared := judge(copies, now)
	complete := len(compared) > 0 && notCompared(copies) == nil
	if !complete && len(next.Differing) == 0 {
		c.Tried, c.Adopted = now, time.Time{}
		return c
	}
	for _, s := range c.Differing {
		if !slices.Contains(compared, s.ID) {
			next.Differing = append(next.Differing, s)
		}
	}
	next.Recorded = c.Recorded
	return next.among(copies.Members)
}
