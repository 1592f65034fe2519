package maintain

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// Comparison is what a host remembers of the hashes of a cluster. It is a stored format.
type Comparison struct {
	Tried    time.Time `json:"tried"`
	Compared time.Time `json:"compared,omitzero"` // the last attempt that had a result
	Revision int64     `json:"revision,omitempty"`
	// Differing are the members whose hash is not that of most others.
	Differing []Suspect `json:"differing,omitempty"`
	// Tied reports that no hash has a majority, so that Differing has all members.
	Tied bool `json:"tied,omitempty"`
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

// due reports whether to compare again: after a day, or after an hour if the last attempt has
// left a doubt. A time in the future comes from a wrong clock.
func (c Comparison) due(now time.Time) bool {
	every := 24 * time.Hour
	if len(c.Differing) > 0 || !c.Compared.Equal(c.Tried) {
		every = time.Hour
	}
	return now.Sub(c.Tried) >= every || now.Before(c.Tried)
}

// judge compares the hashes that can be compared, and returns whose those are. Fewer than two
// are no result.
func judge(copies etcdapi.Copies, now time.Time) (c Comparison, compared []joiner.ID) {
	c = Comparison{Tried: now, Compared: now, Revision: copies.Revision}
	told := slices.DeleteFunc(slices.Clone(copies.Of), func(c etcdapi.Copy) bool { return c.Err != nil })
	alike := largestGroup(told, func(c etcdapi.Copy) int64 { return c.Compacted }) // a hash covers the history since then
	most := largestGroup(alike, func(c etcdapi.Copy) int64 { return int64(c.Hash) })
	c.Tied = len(most) < len(alike) && 2*len(most) <= len(alike)
	for _, one := range alike {
		compared = append(compared, one.Member)
		if c.Tied || one.Hash != most[0].Hash {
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
		if groups[key(c)] = group; len(group) > len(largest) {
			largest = group
		}
	}
	return largest
}

// after returns what to remember after a new attempt. A suspect is cleared by an equal hash or by
// its removal, not by being down.
func (c Comparison) after(copies etcdapi.Copies, now time.Time) Comparison {
	next, compared := judge(copies, now)
	voters := slices.DeleteFunc(slices.Clone(copies.Members), func(m joiner.Member) bool { return m.Learner }) // a learner tells no hash
	if len(compared) < min(2, len(voters)) || len(voters) == 0 {
		c.Tried = now
		return c
	}
	for _, s := range c.Differing {
		if !slices.Contains(compared, s.ID) && slices.ContainsFunc(voters, func(m joiner.Member) bool { return m.ID == s.ID }) {
			next.Differing = append(next.Differing, s)
		}
	}
	return next
}
