package maintain

import (
	"errors"
	"fmt"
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

func TestCompareCopies(t *testing.T) {
	for hashes, want := range map[string]string{
		"aaa": "[1 2 3] [] [1 2 3]", "a-a": "[1 3] [] [1 3]", "aAa": "[1 3] [] [1 3]", "a--": "[] [] [1]", "aA": "[] [] [1]",
		"a<a": "[1 3] [2] [1 3 2]", "<a<": "[1 3] [2] [2 1 3]", "AA<": "[1 2] [3] [1 2 3]", "a<": "[] [1 2] [1 2]",
		"baa": "[2 3] [1] [1 2 3]", "abaca": "[1 3 5] [2 4] [1 2 3 4 5]", "ab-": "[] [1 2] [1 2]", "abc": "[] [1 2 3] [1 2 3]",
		"aab--": "[] [1 2 3] [1 2 3]", // most of those that answer are no quorum
	} {
		found, compared := compareCopies(copiesOf(hashes))
		if got := fmt.Sprint(found.Agreeing, found.Differing, compared); got != want {
			t.Errorf("%s: the members that agree, differ and were compared are %s, want %s", hashes, got, want)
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
		if daily, forced := whyNotCompare(s, false, nil), whyNotCompare(s, true, nil); (daily == "") != c.daily || (forced == "") != c.forced {
			t.Errorf("%s: daily %q, on request %q", name, daily, forced)
		}
	}
}
