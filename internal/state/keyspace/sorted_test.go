package keyspace

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
)

func TestSorterKeepsTheLastChangeOfEachKey(t *testing.T) {
	for changes, wantsRuns := range map[int]bool{100: false, 20_000: true} {
		file, err := os.Create(filepath.Join(t.TempDir(), "scratch"))
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()

		s, revisions := Sorter{Scratch: file}, map[string]int64{}
		random := rand.New(rand.NewPCG(1, 2))
		for revision := range int64(changes) {
			key := fmt.Sprint("/", random.IntN(changes/4))
			kv := &mvccpb.KeyValue{Key: []byte(key), Value: make([]byte, random.IntN(4000)), ModRevision: revision}
			if revisions[key] = revision; random.IntN(4) == 0 {
				delete(revisions, key)
				kv = nil
			}
			if err := s.Set([]byte(key), kv); err != nil {
				t.Fatal(err)
			}
		}

		var got, want []string
		for _, key := range slices.Sorted(maps.Keys(revisions)) {
			want = append(want, fmt.Sprint(key, "@", revisions[key]))
		}
		err = s.Each(func(kv *mvccpb.KeyValue) error {
			got = append(got, fmt.Sprint(string(kv.Key), "@", kv.ModRevision))
			return nil
		})
		if err != nil || !slices.Equal(got, want) || (len(s.runs) > 2) != wantsRuns {
			t.Errorf("%d changes: %d keys from %d runs, %v, want other %d keys", changes, len(got), len(s.runs), err, len(want))
		}
	}
}
