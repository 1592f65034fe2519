package maintain

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// copiesOf has a member for each letter, which is its hash. A capital has compacted further, and - is down.
func copiesOf(hashes string) (c etcdapi.Copies) {
	for i, hash := range hashes {
		one := etcdapi.Copy{Member: joiner.ID(i + 1), Hash: uint32(hash)}
		if hash == '-' {
			one.Err = errors.New("down")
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
		"aaa": {"", 24 * time.Hour}, "a-a": {"", 24 * time.Hour}, "aAa": {"", 24 * time.Hour},
		"a--": {"", time.Hour}, "aA": {"", time.Hour},
		"baa": {"1", time.Hour}, "abaca": {"24", time.Hour}, "ab-": {"12", time.Hour}, "abc": {"123", time.Hour},
		"aab aaa": {"", 24 * time.Hour}, "aab aa": {"", 24 * time.Hour}, "ab a": {"", 24 * time.Hour},
		"aab aa-": {"3", time.Hour}, "aab a--": {"3", time.Hour}, "aab aaB": {"3", time.Hour},
	} {
		var c Comparison
		now := time.Now()
		for hashes := range strings.FieldsSeq(attempts) {
			now = now.Add(time.Hour)
			c = c.after(copiesOf(hashes), now)
		}
		got := ""
		for _, s := range c.Differing {
			got += s.ID.String()
		}
		if got != want.differing || c.due(now.Add(want.again-time.Second)) || !c.due(now.Add(want.again)) || !c.due(now.Add(-time.Second)) {
			t.Errorf("%s: got %+v, want %+v", attempts, c, want)
		}
	}
}

func TestStoredComparison(t *testing.T) {
	const want = `member a1 ("n1"), member b2 ("n2") differs at revision 42 (2026-12-26T10:00:00Z), and no majority`
	if got := fmt.Sprint(LastComparison("testdata/hashes", 0xc1).failure()); !strings.Contains(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}
