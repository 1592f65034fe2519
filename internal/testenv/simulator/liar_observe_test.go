package simulator

import (
	"reflect"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Without a liar, the fast path of Observe must agree with joiner.AcceptLists on all
// answers. This covers every cluster of up to three members, and new and former hosts
// with and without data. Members are known by a token or from the operator.
func TestObserveBothWays(t *testing.T) {
	looks, accepted, data := 0, 0, 0
	for _, v := range versions {
		for n := 1; n <= min(3, largest(t, 4)); n++ {
			multisets(begins, n, func(states []string) {
				c := New(v, n)
				d := c.InitialMembers(founders(n)...)
				sees := arrange(c, states)
				if !feasible(v, states) {
					return
				}

				for self := 1; self <= n+1; self++ {
					h := c.NewHost(self, joiner.Policy{})
					h.Unreached, h.ProgressUnknown = sees.unreached, sees.noProof
					for _, look := range variantsOf(c, h, d) {
						o := c.Observe(look)
						if all := c.observeAll(look); !reflect.DeepEqual(o, all) {
							t.Fatalf("etcd %s, %s, host %d:\n%+v\nby joiner.AcceptLists:\n%+v", v, states, self, o, all)
						}
						looks++
						accepted += len(o.Clusters)
						data += len(o.Disk.Members)
					}
				}
			})
		}
	}

	t.Logf("%d observations, %d lists trusted", looks, accepted)
	if !testing.Short() && (looks < 10000 || accepted < 2000 || data == 0) {
		t.Errorf("%d observations, %d lists trusted, %d members known", looks, accepted, data)
	}
}

// variantsOf returns the variants of a host that affect which answers it trusts.
func variantsOf(c *Cluster, h *Host, d joiner.Discovery) (looks []*Host) {
	for range 2 {
		token, named, data := h.Clone(), h.Clone(), h.Clone()
		token.Discovery = d
		named.Discovery, named.Named = d, []string{c.Members[0].ClientURLs[0], clientURL(URL(99))}
		data.Disk = joiner.Disk{State: joiner.DiskData, ClusterID: c.ID, MemberID: c.Members[0].ID}
		looks = append(looks, h, token, named, data)
		h = h.Clone()
		h.Watched = time.Minute
	}
	return looks
}

func founders(n int) (hosts []int) {
	for i := 1; i <= n; i++ {
		hosts = append(hosts, i)
	}
	return hosts
}

func BenchmarkObserve(b *testing.B) {
	c := New(v36, 4)
	c.Kill(4)
	h := c.NewHost(5, joiner.Policy{})
	h.Discovery = c.InitialMembers(1, 2, 3, 4)
	b.Run("short", func(b *testing.B) {
		for b.Loop() {
			c.Observe(h)
		}
	})

	b.Run("all", func(b *testing.B) {
		for b.Loop() {
			c.observeAll(h)
		}
	})

	c.Liar = &Liar{Host: 4, As: c.Members[3].ID, List: ListPlus, Others: OthersUnstarted}
	b.Run("liar", func(b *testing.B) {
		for b.Loop() {
			c.Observe(h)
		}
	})

	p := joiner.Policy{Strategy: joiner.Replace, Size: 4, Name: "n5", PeerURLs: []string{URL(5)}}
	o := c.Observe(h)
	b.Run("decide", func(b *testing.B) {
		for b.Loop() {
			joiner.Decide(p, o)
		}
	})
}
