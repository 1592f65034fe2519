package maintain

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// hashedCluster answers each request for hashes with the next of its rounds. A round uses the notation of copiesOf.
type hashedCluster struct {
	*fakeCluster
	rounds   []string
	takes    time.Duration // for each round
	occupied bool          // another host has the membership lock
	shared   []byte
}

func (c *hashedCluster) Claim(_ context.Context, _ joiner.ID, i *joiner.Lock) error {
	if i.Lease != 0 {
		c.record("renew")
	} else if !c.occupied {
		c.record("claim")
		i.Lease = 77
	}
	return nil
}

func (c *hashedCluster) Release(context.Context, joiner.ID, joiner.Lock) error {
	c.record("release")
	return nil
}

func (c *hashedCluster) DataHashes(ctx context.Context, _ joiner.ID, _ ...joiner.ID) (etcdapi.DataHashes, error) {
	return c.nextRound(ctx, "hash in place")
}

func (c *hashedCluster) DataHashesOfFollowers(ctx context.Context, _ joiner.ID, _ ...joiner.ID) (etcdapi.DataHashes, error) {
	return c.nextRound(ctx, "hash as followers")
}

func (c *hashedCluster) nextRound(ctx context.Context, how string) (etcdapi.DataHashes, error) {
	hashes := c.rounds[0]
	c.rounds = c.rounds[1:]
	c.record("%s %s", how, hashes)
	sleep.For(ctx, c.takes)
	return copiesOf(hashes), nil
}

// verdictKey is the cluster's key with the verdict.
type verdictKey struct {
	listedKeys
	cluster *hashedCluster
}

func (k verdictKey) Get(context.Context, string) (etcdapi.Key, error) {
	return etcdapi.Key{Value: k.cluster.shared}, nil
}

func (k verdictKey) Put(context.Context, etcdapi.Key) error {
	k.cluster.record("record")
	return nil
}

func TestCompareLocked(t *testing.T) {
	for name, want := range map[string]struct {
		change     func(*hashedCluster)
		known      divergence.Verdict
		rounds     string
		calls, err string
		differing  int
	}{
		"equal hashes":         {rounds: "aaa", calls: "claim, hash as followers aaa, record, release"},
		"a passing difference": {rounds: "aab aaa", calls: "claim, hash as followers aab, hash as followers aaa, record, release"},
		"a lasting difference": {rounds: "aab ccd", calls: "claim, hash as followers aab, hash as followers ccd, record, release", differing: 1},
		"a member hangs":       {rounds: "aa- aaa", calls: "claim, hash as followers aa-, record, release", err: "incomplete"},
		"a member hangs, and the others differ": {
			rounds: "ab- ab-", calls: "claim, hash as followers ab-, record, release", err: "incomplete",
		},
		"under an alarm, the leader stays": {
			change: func(c *hashedCluster) { c.Alarms = []string{"CORRUPT"} },
			rounds: "aaa", calls: "claim, hash in place aaa, record, release",
		},
		"the followers may be copies of an outvoted member": {
			known:  divergence.Verdict{Majority: []joiner.ID{1}},
			rounds: "aaa", calls: "claim, hash in place aaa, record, release",
		},
		"long hashes": {
			change: func(c *hashedCluster) { c.takes = joiner.LockTime + time.Millisecond },
			rounds: "aaa", calls: "claim, hash as followers aaa, renew, record, release",
		},
		"another host was first": {change: func(c *hashedCluster) { c.occupied = true }},
		"another host has just finished": {
			change: func(c *hashedCluster) { c.shared = divergence.Verdict{Tried: time.Now()}.Value() },
			calls:  "claim, release",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &hashedCluster{fakeCluster: newCluster(), rounds: strings.Fields(want.rounds)}
				c.API = "v3"
				if want.change != nil {
					want.change(c)
				}
				r := newRun()
				partsOf(r).Store = func(joiner.ID) etcdapi.Store { return verdictKey{cluster: c} }
				result, err := comparer{r, c}.compareLocked(t.Context(), joiner.Status{Quorum: true, Cluster: c.Cluster}, want.known)
				wantError(t, err, want.err)
				c.wantCalls(t, want.calls)
				if len(result.Differing) != want.differing {
					t.Errorf("these members differ: %v", result.Differing)
				}
			})
		})
	}
}

func (c *hashedCluster) PreferAsLeader(joiner.ID) {}
