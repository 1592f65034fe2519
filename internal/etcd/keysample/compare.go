package keysample

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/joiner"
)

// Cluster is a cluster with a quorum.
type Cluster struct {
	Members []Member // the voters that answer
	Voters  int
	Size    int64 // the bytes in use of the largest database
}

// etcd counts all keys for a page, whatever its limit, and writes wait meanwhile. To filter a page by revision, it
// even loads all values. So these requests are only sent up to a size of the database.
const (
	maxSizeForTimer  = 16 << 20
	maxSizeForFilter = 64 << 20
)

// CompareDisk compares the database of a stopped etcd with the members. If the database cannot be read, or changes
// meanwhile, it returns the zero value, which is no evidence of a difference.
func (c Cluster) CompareDisk(ctx context.Context, dataDir string) (result joiner.KeyComparison) {
	before := datadir.Transaction(dataDir)
	_, err := datadir.WithDatabase(dataDir, func(file *os.File, size int64) (err error) {
		result, err = c.compareDatabase(ctx, database{file, size})
		return err
	})

	if hasChanged := datadir.Transaction(dataDir) != before; hasChanged || err != nil {
		return joiner.KeyComparison{}
	}
	return result
}

func (c Cluster) compareDatabase(ctx context.Context, db database) (_ joiner.KeyComparison, err error) {
	disk, err := db.head()
	if err != nil {
		return joiner.KeyComparison{}, err
	}

	then := query{revision: disk.Revision, names: db.namesToCompare(disk), hasPage: true}
	now := query{names: then.names, hasPage: true}
	if c.Size <= maxSizeForFilter {
		now.createdBy = disk.Revision
	}

	samples := sampleAll(c.Members, func(m Member) (divergence.Sample, error) {
		s, err := m.sample(ctx, then)
		if errors.Is(err, rpctypes.ErrCompacted) {
			return m.sample(ctx, now)
		}
		return s, err
	})

	if disk.Keys, err = db.lookUp(disk, samples); err != nil {
		return joiner.KeyComparison{}, err
	}
	return disk.Compare(samples), nil
}

// CompareMembers compares the running members with each other. The database in dataDir, if there is one, only suggests
// which keys to compare. A difference counts only if a second comparison finds one too.
func (c Cluster) CompareMembers(ctx context.Context, dataDir string) joiner.Divergence {
	q := query{names: namesIn(dataDir), hasPage: c.Size <= maxSizeForTimer}
	if found := c.compareOnce(ctx, q); len(found.Differing) == 0 {
		return found
	}
	return c.compareOnce(ctx, q)
}

// compareOnce asks each member for its latest keys, and compares at the highest of their revisions. A linearizable read
// sees all that an earlier one has seen, so a sound member has that revision by the time it is asked again.
func (c Cluster) compareOnce(ctx context.Context, q query) joiner.Divergence {
	latest := sampleAll(c.Members, func(m Member) (divergence.Sample, error) { return m.sample(ctx, q) })
	if len(latest) == 0 {
		return joiner.Divergence{}
	}

	byRevision := func(a, b divergence.Sample) int { return cmp.Compare(a.Revision, b.Revision) }
	q.revision = slices.MaxFunc(latest, byRevision).Revision
	highest := c.samplesAt(ctx, q, latest)
	atHighest := divergence.OfMembers(highest, c.Voters)
	if !atHighest.IsTied() {
		return atHighest
	}

	// If the odd member is ahead, writes may have brought only some of the others to its revision.
	q.revision = slices.MinFunc(latest, byRevision).Revision
	atLowest := divergence.OfMembers(c.samplesAt(ctx, q, latest), c.Voters)
	if len(atLowest.Differing) > 0 {
		return atLowest
	}
	if ahead, hasQuorum := divergence.OfMembersAhead(highest, atLowest, c.Voters); hasQuorum {
		return ahead
	}
	return atHighest
}

// samplesAt asks the members again whose latest sample is from another revision than that of the query.
func (c Cluster) samplesAt(ctx context.Context, q query, latest []divergence.Sample) []divergence.Sample {
	return sampleAll(c.Members, func(m Member) (divergence.Sample, error) {
		switch i := slices.IndexFunc(latest, func(s divergence.Sample) bool { return s.Member == m.ID }); {
		case i < 0:
			return divergence.Sample{}, errNoResponse
		case latest[i].Revision == q.revision:
			return latest[i], nil
		}
		return m.sample(ctx, q)
	})
}
