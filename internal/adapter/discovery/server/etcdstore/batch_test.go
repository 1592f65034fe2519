package etcdstore

import (
	"errors"
	"testing"
	"testing/synctest"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
)

// TestCollectBatch: waiting changes are collected into one transaction, up to batchSize.
func TestCollectBatch(t *testing.T) {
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

// TestSplitBatch: changes that are charged to one address are applied together, within its quota. All
// others are applied individually.
func TestSplitBatch(t *testing.T) {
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
