package maintain

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

func votersOf(members []joiner.Member) []joiner.Member {
	return filter.Drop(members, func(m joiner.Member) bool { return m.Learner })
}

// whyNotCompare returns why it is unsafe for a member to pause and compute a hash now, or "" if it is safe. The cluster
// must have a quorum. If forced (--hashes=now), the hashes are compared even in a cluster that has two voters, or that
// cannot store the membership lock.
func whyNotCompare(s joiner.Status, forced bool, leftOut []joiner.ID) string {
	c := s.Cluster
	for _, m := range votersOf(c.Members) {
		if serves := s.IsHealthy(m) && m.Health.QuorumConfirmed; !serves && !slices.Contains(leftOut, m.ID) {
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
// Members that have not reached the revision of the comparison have no hash for it, and are treated as if they all had the
// same special hash.
func compareCopies(copies etcdapi.DataHashes) (found joiner.Divergence, compared []joiner.ID) {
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
	hasQuorum := len(most) > len(votersOf(copies.Members))/2

	found.Revision = copies.Revision
	for _, one := range candidates {
		compared = append(compared, one.Member)
		switch {
		case hasQuorum && content(one) == content(most[0]):
			found.Agreeing = append(found.Agreeing, one.Member)
		case len(most) < len(candidates):
			found.Differing = append(found.Differing, one.Member)
		}
	}
	return found, compared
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

// missingVotersError returns why voters are missing from the comparison although they were not left out, or nil.
func missingVotersError(copies etcdapi.DataHashes) error {
	_, compared := compareCopies(copies)
	var reasons []error
	for _, m := range votersOf(copies.Members) {
		i := slices.IndexFunc(copies.Of, func(c etcdapi.Copy) bool { return c.Member == m.ID })
		if !slices.Contains(compared, m.ID) && !errors.Is(copies.Of[i].Err, etcdapi.ErrLeftOut) {
			reasons = append(reasons, fmt.Errorf("%s: %w", namesOf([]joiner.Member{m}), cmp.Or(copies.Of[i].Err, etcdapi.ErrCompacted)))
		}
	}
	return errors.Join(reasons...)
}
