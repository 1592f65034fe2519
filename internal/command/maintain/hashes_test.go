package maintain

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// copiesOf returns one member for each letter, which is its hash. A capital letter is a member that has compacted
// further, - is one that is down, and < is one that has not reached the revision.
func copiesOf(hashes string) (c etcdapi.DataHashes) {
	for i, hash := range hashes {
		one := etcdapi.Copy{Member: joiner.ID(i + 1), Hash: uint32(hash)}
		if hash == '-' {
			one.Err = errors.New("down")
		} else if hash == '<' {
			one.Short = true
		} else if hash < 'a' {
			one.Compacted = 7
		}
		c.Of, c.Members = append(c.Of, one), append(c.Members, joiner.Member{ID: one.Member})
	}
	return c
}

func TestComparisons(t *testing.T) {
	for attempts, want := range map[string]struct {
		differing string
		again     time.Duration
	}{
		"aaa": {"", 24 * time.Hour}, "a-a": {"", time.Hour}, "aAa": {"", time.Hour},
		"a<a": {"2", time.Hour}, "<a<": {"2", time.Hour}, "AA<": {"3", time.Hour}, "a<": {"12", time.Hour},
		"a--": {"", time.Hour}, "aA": {"", time.Hour},
		"baa": {"1", time.Hour}, "abaca": {"24", time.Hour}, "ab-": {"12", time.Hour}, "abc": {"123", time.Hour},
		"aab aaa": {"", 24 * time.Hour}, "aab aa": {"", 24 * time.Hour}, "ab a": {"", 24 * time.Hour},
		"aab aa-": {"3", time.Hour}, "aab a--": {"3", time.Hour}, "aab aaB": {"3", time.Hour},
	} {
		var c Comparison
		now := time.Now()
		for hashes := range strings.FieldsSeq(attempts) {
			now = now.Add(time.Hour)
			c = c.afterAttempt(copiesOf(hashes), now)
		}
		got := ""
		for _, s := range c.Differing {
			got += s.ID.String()
		}
		if got != want.differing || c.isDue(now.Add(want.again-time.Second)) || !c.isDue(now.Add(want.again)) || !c.isDue(now.Add(-time.Second)) {
			t.Errorf("%s: got %+v, want %+v", attempts, c, want)
		}
	}
}

func TestStoredComparison(t *testing.T) {
	const want = `member a1 ("n1"), member b2 ("n2") differs at revision 42 (2026-12-26T10:00:00Z), and there is no majority`
	if got := fmt.Sprint(LastComparison("testdata/hashes", 0xc1).differenceError()); !strings.Contains(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

// A host adopts each record once, and measures the day until the next comparison by its own clock.
func TestAdoptedComparison(t *testing.T) {
	now := time.Now()
	for _, skew := range []time.Duration{0, 100 * time.Hour, -100 * time.Hour} {
		record := Comparison{}.afterAttempt(copiesOf("aaa"), now.Add(skew)).forCluster()
		c := Comparison{}.afterAttempt(copiesOf("aab"), now).adopt(record, now).adopt(record, now.Add(time.Hour))
		if c.differenceError() != nil || c.isDue(now.Add(23*time.Hour)) || !c.isDue(now.Add(24*time.Hour)) {
			t.Errorf("skew %s: %+v", skew, c)
		}
		if c = c.afterAttempt(copiesOf("aab"), now).adopt(record, now); c.differenceError() == nil {
			t.Errorf("skew %s: the old record clears a difference that could not be recorded", skew)
		}
	}
}

func TestWhyNotCompare(t *testing.T) {
	intent := func(p joiner.Purpose) func(*joiner.Status) {
		return func(s *joiner.Status) {
			s.Cluster.Lock = &joiner.Lock{Name: "n2", Purpose: p, Left: joiner.Duration(time.Minute)}
		}
	}

	for name, c := range map[string]struct {
		change        func(*joiner.Status)
		daily, forced bool
	}{
		"sound":      {func(*joiner.Status) {}, true, true},
		"blocked":    {func(s *joiner.Status) { s.Cluster.Members[1].Health.QuorumConfirmed = false }, false, false},
		"down":       {func(s *joiner.Status) { s.Cluster.Members[1].Health = joiner.Health{} }, false, false},
		"hold":       {func(s *joiner.Status) { s.Cluster.RestartLock = &joiner.Lock{Member: 2} }, false, false},
		"defragment": {intent(joiner.ToDefragment), false, false},
		"compare":    {intent(joiner.ToCompare), false, false},
		"two voters": {func(s *joiner.Status) { s.Voters, s.Cluster.Members = 2, s.Cluster.Members[:2] }, false, true},
		"full":       {func(s *joiner.Status) { s.Cluster.Members[1].Alarms = []string{"NOSPACE"} }, false, true},
	} {
		s := joiner.Status{Quorum: true, Voters: 3}
		for id := range joiner.ID(3) {
			s.Cluster.Members = append(s.Cluster.Members, joiner.Member{ID: id + 1, ClientURLs: []string{"http://n"},
				Health: joiner.Health{Reached: "http://n", Following: true, QuorumConfirmed: true}})
		}
		c.change(&s)
		if daily, forced := whyNotCompare(s, false), whyNotCompare(s, true); (daily == "") != c.daily || (forced == "") != c.forced {
			t.Errorf("%s: daily %q, on request %q", name, daily, forced)
		}
	}
}
