package patroni

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/sttts/elastic-etcd/joiner"
)

var errNoLeader = errors.New("no leader")

// flaky is a store in which one read fails, or hangs.
type flaky struct {
	*keys
	left    int // the reads before that one
	hangs   bool
	reached bool
}

func (f *flaky) read(ctx context.Context) error {
	if f.left--; f.left != -1 {
		return ctx.Err()
	}
	if f.reached = true; f.hangs {
		<-ctx.Done()
		return ctx.Err()
	}
	return errNoLeader
}

func (f *flaky) KeyNames(ctx context.Context, id joiner.ID, prefix string, limit int) ([]string, bool, error) {
	if err := f.read(ctx); err != nil {
		return nil, false, err
	}
	return f.keys.KeyNames(ctx, id, prefix, limit)
}

func (f *flaky) KeyValues(ctx context.Context, id joiner.ID, prefix string, limit int) (map[string][]byte, bool, error) {
	if err := f.read(ctx); err != nil {
		return nil, false, err
	}
	return f.keys.KeyValues(ctx, id, prefix, limit)
}

func (f *flaky) LeasedKeyNames(ctx context.Context, id joiner.ID, limit int) ([]string, bool, error) {
	if err := f.read(ctx); err != nil {
		return nil, false, err
	}
	return f.keys.LeasedKeyNames(ctx, id, limit)
}

func (f *flaky) AuthIsOn(ctx context.Context, id joiner.ID) (bool, error) {
	if !f.hangs && f.read(ctx) != nil {
		return false, errNoLeader
	}
	return f.keys.AuthIsOn(ctx, id)
}

// numbered returns n keys with the same value.
func numbered(n int, format, value string) map[string]string {
	values := map[string]string{}
	for i := range n {
		values[fmt.Sprintf(format, i)] = value
	}
	return values
}

// crowded returns a store in which an old Patroni comes after more keys than one read returns.
func crowded() *keys {
	values := numbered(maxKeys+1, "/registry/%d", "")
	values["/service/s/members/a"] = node("3.0.2", false)
	return &keys{values: values}
}

// An incomplete search must never be mistaken for a complete search that has found no old Patroni.
func TestEachFailedReadIsReported(t *testing.T) {
	for _, hangs := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			for n := 0; ; n++ {
				store := &flaky{keys: crowded(), left: n, hangs: hangs}
				v, partial, err := Check(t.Context(), store, 1, t.TempDir(), Change{Running: releases("3.7.3")})
				switch {
				case !store.reached:
					if len(v.Exposed) != 1 || partial || err != nil {
						t.Errorf("without a failure: %+v, partial is %t: %v", v, partial, err)
					}
					return
				case hangs && (!partial || err != nil), !hangs && !errors.Is(err, errNoLeader):
					t.Errorf("read %d, hangs is %t: partial is %t: %v", n, hangs, partial, err)
				}
			}
		})
	}
}

func TestInterruptedSearchIsAnError(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	if _, _, err := Check(ctx, &flaky{keys: crowded(), left: -1}, 1, t.TempDir(), Change{Running: releases("3.7.3")}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

// manyLeases is a store with more leases than a search reads.
type manyLeases struct{ *keys }

func (manyLeases) LeasedKeyNames(context.Context, joiner.ID, int) ([]string, bool, error) {
	return nil, true, nil
}

func TestSearchThatReachesALimitIsPartial(t *testing.T) {
	old := node("3.0.2", false)
	largeFirst := numbered(maxNodes+1, "/service/a/members/%d", old)
	maps.Copy(largeFirst, numbered(1, "/service/b/members/%d", old))
	for name, c := range map[string]struct {
		store    Store
		clusters int
		partial  bool
	}{
		"many clusters":                  {&keys{values: numbered(maxClusters+1, "/service/%d/members/a", old)}, maxClusters, true},
		"many nodes":                     {&keys{values: largeFirst}, 2, true},
		"many keys and leases":           {manyLeases{crowded()}, 1, true},
		"many leases, and few keys":      {manyLeases{&keys{values: numbered(1, "/db/%d/members/a", old)}}, 1, false},
		"a directory with a forged name": {&keys{values: numbered(1, "/"+strings.Repeat("x", maxDir)+"%d/members/a", old)}, 0, false},
	} {
		if found, err := Read(t.Context(), c.store, 1); len(found.Clusters) != c.clusters || found.Partial != c.partial || err != nil {
			t.Errorf("%s: %d clusters, partial is %t: %v", name, len(found.Clusters), found.Partial, err)
		}
	}
}

func TestLeaderless(t *testing.T) {
	for name, c := range map[string]struct {
		keys map[string]string
		want bool
	}{
		"with a leader":       {map[string]string{"initialize": "7", "config": "{}", "leader": "a"}, false},
		"without one":         {map[string]string{"initialize": "7", "config": "{}"}, true},
		"only a similar key":  {map[string]string{"initialize": "7", "leaders": "a"}, true},
		"initialize was lost": {map[string]string{"config": "{}"}, true},
		"before initdb":       {nil, false},
		"during initdb":       {map[string]string{"initialize": "", "config": "{}"}, false},
		"a standby cluster":   {map[string]string{"initialize": "7", "config": `{"standby_cluster":{"port":5432}}`}, false},
		"a promoted standby":  {map[string]string{"initialize": "7", "config": `{"standby_cluster":null}`}, true},
	} {
		values := map[string]string{"/service/s/members/a": node("4.1.1", false)}
		for key, value := range c.keys {
			values["/service/s/"+key] = value
		}
		if found, err := Read(t.Context(), &keys{values: values}, 1); err != nil || found.Clusters[0].Leaderless != c.want {
			t.Errorf("%s: %+v, %v", name, found, err)
		}
	}
}

func TestClustersWhoseNodesHaveExpired(t *testing.T) {
	values := map[string]string{
		"/service/up/members/a": node("4.1.1", false), "/service/up/leader": "a",
		"/app/initialize": "done", "/app/config": "{}", "/game/initialize": "1", "/game/config": "level=3",
		"/service/initdb/initialize": "",
	}
	for dir, config := range map[string]string{
		"/service/up": "{}", "/service/pg1": "{}", "/team/db/paused": `{"pause":true}`, "/service/standby": `{"standby_cluster":{"port":5432}}`,
		"/service/citus/0": "{}", "/service/citus/1": "{}",
	} {
		values[dir+"/initialize"], values[dir+"/config"] = "7000000000000000001", config
	}

	store := &keys{values: values}
	found, err := Read(t.Context(), store, 1)
	var got []string
	for _, c := range found.Clusters {
		got = append(got, fmt.Sprintf("%s/%s leaderless=%t paused=%t", c.Scope, c.Group, c.Leaderless, c.Paused))
	}

	want := []string{
		"up/ leaderless=false paused=false", "citus/0 leaderless=true paused=false", "citus/1 leaderless=true paused=false",
		"pg1/ leaderless=true paused=false", "standby/ leaderless=true paused=false", "paused/ leaderless=true paused=true",
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%v\n got %q\nwant %q", err, got, want)
	}

	v, _, err := Check(t.Context(), store, 1, t.TempDir(), Change{Running: releases("3.7.3")})
	if refusal := v.Refusal(nil); err != nil || refusal != nil {
		t.Errorf("a cluster without nodes prevents a restart: %s, %v", refusal, err)
	}
}

func TestCitusWorkerWhileTheCoordinatorIsDown(t *testing.T) {
	store := &keys{values: map[string]string{"/service/citus/0/config": "{}", "/service/citus/2/members/w": node("4.1.1", false)}}
	if found, err := Read(t.Context(), store, 1); err != nil || found.Clusters[0].Scope != "citus" || found.Clusters[0].Group != "2" {
		t.Errorf("%+v, %v", found, err)
	}
}

func TestV2KeysAfterAMigration(t *testing.T) {
	if UsesV2([]string{"/db"}, nil, []Cluster{{Dir: "/db/pg1", Nodes: []Node{{Name: "a"}}}}) {
		t.Error("the keys that a migration has left pass for a cluster")
	}
	if !UsesV2([]string{"/db"}, nil, []Cluster{{Dir: "/db/pg1"}}) {
		t.Error("a cluster that has returned to the v2 API is overlooked")
	}
}

func TestNodeHasItsTimelineAndPosition(t *testing.T) {
	n, ok := parseNode("a", []byte(`{"conn_url":"postgres://10.0.0.1:5432/postgres","state":"running","role":"replica",`+
		`"version":"3.0.2","xlog_location":67108864,"timeline":3}`))
	if !ok || n.Timeline != 3 || n.Position != 67108864 {
		t.Errorf("got %+v, %t", n, ok)
	}
}
