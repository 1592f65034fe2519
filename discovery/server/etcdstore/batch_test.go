package etcdstore

import (
	"errors"
	"testing"
	"testing/synctest"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/discovery/server"
)

// TestGather: changes that wait share a transaction, up to its limit.
func TestGather(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Store{writes: make(chan write)}
		for range batchSize + 5 {
			go s.write(t.Context(), change{})
		}
		synctest.Wait()
		for _, want := range []int{batchSize, 5} {
			all := s.collectBatch(<-s.writes)
			if len(all) != want {
				t.Errorf("%d changes in a group, want %d", len(all), want)
			}
			for _, w := range all {
				w.result <- result{}
			}
		}
	})
}

// TestParts: changes that are charged to one address are applied together, within its quota. All
// others are applied individually.
func TestParts(t *testing.T) {
	s := &Store{quota: server.Quota{Tokens: 3}}
	s.usages.put("a", addressUsage{by: "a", used: server.Usage{Tokens: 1}})
	token := func(by string) write {
		c := change{ops: []clientv3.Op{clientv3.OpPut("k", "v")}, by: by}
		if by != "" {
			c.usageDelta = server.Usage{Tokens: 1}
		}
		return write{c, make(chan result, 1)}
	}
	unknown, late := token("b"), token("a")
	parts := s.splitBatch([]write{token(""), token("a"), unknown, token("a"), token(""), late})
	if len(parts) != 3 || len(parts[0].writes) != 1 || len(parts[1].writes) != 1 || len(parts[2].writes) != 2 {
		t.Fatalf("%d parts: %+v", len(parts), parts)
	}
	if of := parts[2]; of.usage.used.Tokens != 3 || len(of.ops) != 3 || len(of.cmps) != 1 {
		t.Errorf("the part of an address: %+v", of)
	}
	for _, w := range []write{unknown, late} { // they check the usage again
		if r := <-w.result; !errors.Is(r.err, errConflict) {
			t.Errorf("%+v", r)
		}
	}
}
