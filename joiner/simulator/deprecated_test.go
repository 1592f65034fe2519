package simulator

import (
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestNoProof(t *testing.T) {
	c := New(Version{3, 6, 16}, 3)
	h := c.NewHost(4, joiner.Policy{})
	key := h.Key(c)
	h.NoProof = "403"
	if got := c.Observe(h).Clusters[0].ProgressUnknown; got != "403" || h.Key(c) == key {
		t.Errorf("the progress is unknown because of %q, and the key is %q", got, h.Key(c))
	}
}

func TestAt(t *testing.T) {
	c := New(Version{3, 6, 16}, 3)
	h := c.NewHost(4, joiner.Policy{})
	h.At = 3
	if m := c.quorumMember(h, 0); m.ID != 3 {
		t.Errorf("asks member %s", m.ID)
	}
	c.Kill(3)
	if m := c.quorumMember(h, 0); m.ID != c.Leader {
		t.Errorf("beside a dead one, asks member %s", m.ID)
	}
}
