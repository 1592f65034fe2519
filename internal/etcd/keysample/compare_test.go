package keysample

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/testenv/mvccdb"
	"github.com/sttts/elastic-etcd/joiner"
)

// written returns etcd's storage after a history such as "a=1 -a compact". The word many writes more keys than a page
// has, whose names sort first.
func written(t *testing.T, history string) *mvccdb.DB {
	db := mvccdb.New(t)
	for word := range strings.FieldsSeq(history) {
		switch key, value, isPut := strings.Cut(word, "="); {
		case isPut:
			db.Put(key, value)
		case word == "compact":
			db.Compact(db.Revision())
		case word == "many":
			for i := range 100 {
				db.Put(fmt.Sprint("/", i), "")
			}
		default:
			db.Delete(word[1:])
		}
	}

	db.Revision() // commits
	return db
}

func clusterOf(dbs ...*mvccdb.DB) Cluster {
	c := Cluster{Voters: 3}
	for i, db := range dbs {
		c.Members = append(c.Members, Member{ID: joiner.ID(i + 1), Range: db.Range})
	}
	return c
}

const (
	agrees  = "agrees"
	unknown = "unknown"
)

func verdictOf(found joiner.KeyComparison) string {
	switch {
	case len(found.Differing) == 2:
		return found.Difference
	case len(found.Agreeing) == 2:
		return agrees
	}
	return unknown
}

func TestCompareDisk(t *testing.T) {
	for _, c := range []struct{ disk, cluster, want string }{
		{disk: "a=1", cluster: "a=1", want: agrees},
		{disk: "a=1", cluster: "a=1 a=2 -a", want: agrees},
		{disk: "a=1 b=1 -b", cluster: "a=1 b=1 -b b=2", want: agrees},
		{disk: "a=1 b=1 -b compact", cluster: "a=1 b=1 -b many compact", want: agrees},
		{disk: "a=1 a=2 compact", cluster: "a=1 a=2 a=3 compact", want: unknown},
		{disk: "a=1", cluster: "a=1 -a a=2 compact", want: unknown},
		{disk: "", cluster: "a=1", want: unknown},

		{disk: "a=1 a=2", cluster: "a=1", want: "it has revision 3"},
		{disk: "a=1", cluster: "a=2 a=1", want: `its key "a" differs`},
		{disk: "a=1 z=1", cluster: "a=2 z=1", want: `its key "a" differs`},
		{disk: "many a=1", cluster: "many b=1", want: `it has the key "a"`},
		{disk: "a=1", cluster: "a=2 b=1 compact", want: `its key "a" differs`},
		{disk: "a=1", cluster: "z=1 z=2 many compact", want: `it lacks the key "z"`},
		{disk: "b=1 a=1", cluster: "a=1 a=2 a=3 compact", want: `it lacks the key "a"`},
		{disk: "a=1 a=2", cluster: "a=1 b=1 -b compact", want: `its key "a" differs`},
	} {
		running := written(t, c.cluster)
		got := verdictOf(clusterOf(running, running).CompareDisk(t.Context(), written(t, c.disk).DataDir))
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("the disk %q beside the cluster %q: %s, want %s", c.disk, c.cluster, got, c.want)
		}
	}
}

func TestMembersThatDifferFromEachOtherAreNoQuorum(t *testing.T) {
	found := clusterOf(written(t, "a=2"), written(t, "a=3")).CompareDisk(t.Context(), written(t, "a=1").DataDir)
	if len(found.Differing) != 1 {
		t.Errorf("the same answer came from %v, want one member", found.Differing)
	}
}

func TestCompareDiskWithFailingPages(t *testing.T) {
	for err, want := range map[error]string{
		rpctypes.ErrGRPCPermissionDenied:                   `its key "a" differs`,
		status.Error(codes.ResourceExhausted, "too large"): `its key "a" differs`,
		rpctypes.ErrGRPCTimeout:                            unknown,
	} {
		running := written(t, "a=2")
		read := func(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
			if r.Limit > 0 {
				return nil, err
			}
			return running.Range(ctx, r)
		}

		c := Cluster{Members: []Member{{ID: 1, Range: read}, {ID: 2, Range: read}}}
		if got := verdictOf(c.CompareDisk(t.Context(), written(t, "a=1").DataDir)); !strings.HasPrefix(got, want) {
			t.Errorf("with %v: %s, want %s", err, got, want)
		}
	}
}

func TestNoEarlierStateOfAMemberDiffers(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	running := mvccdb.New(t)
	var disks []string
	for step := range 150 {
		running.WriteAtRandom(random)
		if step%25 == 24 {
			running.Compact(running.Revision() - random.Int64N(10))
		}
		if step%7 == 0 {
			disks = append(disks, mvccdb.FromSnapshot(t, running.Snapshot()).DataDir)
		}

		c := clusterOf(running, running)
		c.Size = int64(step%2) * 2 * maxSizeForFilter
		for i, disk := range disks {
			if found := c.CompareDisk(t.Context(), disk); found.Difference != "" {
				t.Fatalf("step %d, disk %d: %s, want no difference", step, i, found.Difference)
			}
		}
	}
}

func TestCompareMembers(t *testing.T) {
	for _, c := range []struct {
		histories []string
		size      int64
		want      string // those that agree, and those that differ
	}{
		{histories: []string{"a=1 a=2", "a=1 a=2", "a=1 a=2 compact"}, want: "[1 2 3] []"},
		{histories: []string{"a=1", "a=1", "a=2"}, want: "[1 2] [3]"},
		{histories: []string{"a=1", "a=1", "a=1 b=1"}, want: "[1 2] [3]"},
		{histories: []string{"a=1", "a=1 b=1", "a=1 b=1"}, want: "[2 3] [1]"},
		{histories: []string{"a=1 many", "a=1 many", "a=2 many"}, want: "[1 2] [3]"},
		{histories: []string{"many a=1 b=1 c=1", "many a=1 b=1 c=1", "many a=1 a=1 c=1"}, want: "[1 2] [3]"},
		{histories: []string{"many a=1", "many a=1", "many a=2"}, size: 1 << 30, want: "[1 2] [3]"},
		{histories: []string{"a=1", "a=2", "a=3 b=1"}, want: "[] [1 2 3]"}, // two that are behind agree on nothing
		{histories: []string{"a=1", "a=2", "a=1 b=1"}, want: "[1 3] [2]"},
		{histories: []string{"a=1", "a=2"}, want: "[] [1 2]"},
		{histories: []string{"a=1"}, want: "[] []"},
	} {
		var dbs []*mvccdb.DB
		for _, history := range c.histories {
			dbs = append(dbs, written(t, history))
		}
		cluster := clusterOf(dbs...)
		cluster.Size = c.size

		found := cluster.CompareMembers(t.Context(), dbs[0].DataDir)
		if got := fmt.Sprint(found.Agreeing, found.Differing); got != c.want {
			t.Errorf("CompareMembers(%q) = %s, want %s", c.histories, got, c.want)
		}
	}
}

// A write arrives before each request, so no two members respond at the same revision.
func TestCompareMembersUnderWrites(t *testing.T) {
	for third, want := range map[string][]joiner.ID{"many": nil, "many a=1 -a": {3}, "": {3}} {
		dbs := []*mvccdb.DB{written(t, "many"), written(t, "many"), written(t, third)}
		var applying sync.Mutex
		writes := 0

		c := clusterOf(dbs...)
		for i := range c.Members {
			c.Members[i].Range = func(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
				applying.Lock()
				defer applying.Unlock()
				writes++
				for _, db := range dbs {
					db.Put("/0", fmt.Sprint(writes))
				}
				return dbs[i].Range(ctx, r)
			}
		}

		if got := c.CompareMembers(t.Context(), "").Differing; !slices.Equal(got, want) {
			t.Errorf("with the third history %q, %v differ, want %v", third, got, want)
		}
	}
}

func TestCompareAll(t *testing.T) {
	type differences = []divergence.KeyDifference
	for _, c := range []struct {
		disk, member string
		want         differences
	}{
		{disk: "many a=1 b=1 -b", member: "many a=1 b=1 -b"},
		{disk: "a=1 b=1", member: "a=1 b=1 b=2 -a c=1"},
		{disk: "a=1 b=1", member: "a=1 b=1 -a b=2 compact"},
		{disk: "a=1 b=1", member: "a=2 b=1", want: differences{{Name: "a", Own: 2, Theirs: 2}}},
		{disk: "a=1 c=1", member: "a=1 b=1", want: differences{{Name: "b", Theirs: 3}, {Name: "c", Own: 3}}},
		{disk: "many z=1", member: "many z=2 a=1 compact", want: differences{{Name: "z", Own: 102, Theirs: 102}}},
	} {
		// Small pages must find the same as one large page.
		for _, maxLimit := range []int64{4, 1 << 20} {
			member := written(t, c.member)
			read := func(ctx context.Context, r *pb.RangeRequest) (*pb.RangeResponse, error) {
				if r.Limit > maxLimit {
					return nil, status.Error(codes.ResourceExhausted, "too large")
				}
				return member.Range(ctx, r)
			}

			db := written(t, c.disk).Snapshot()
			view := func(read func(*io.SectionReader) error) error {
				return read(io.NewSectionReader(bytes.NewReader(db), 0, int64(len(db))))
			}
			got, err := Member{Range: read}.CompareAll(t.Context(), view)
			slices.SortFunc(got, divergence.OldestFirst)
			if err != nil || !slices.Equal(got, c.want) {
				t.Errorf("%q beside %q, in pages of %d: got %v and %v, want %v", c.disk, c.member, maxLimit, got, err, c.want)
			}
		}
	}
}
