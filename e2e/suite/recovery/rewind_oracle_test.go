package recovery

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/command/snapshot"
)

// TestEarlierRevisionsMatchEtcd compares snapshot get, snapshot log and restore --at with what etcd has returned during a
// random history. ELASTIC_ETCD_SEED selects another history.
func TestEarlierRevisionsMatchEtcd(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Some(t.Name(), etcds.Since("3.4")...) {
		t.Run(version, func(t *testing.T) {
			o := &oracle{sharedDisk: sharedDisk{scenario.New(t, 3), t.TempDir()}, states: map[int64][]string{}}
			seed, _ := strconv.ParseUint(os.Getenv("ELASTIC_ETCD_SEED"), 10, 64)
			o.random = rand.New(rand.NewPCG(seed, uint64(version[2])))
			o.hosts = o.Lab.Hosts(3, version)
			o.Lab.Found(o.hosts...)
			var moments []int64
			for _, disturb := range []func(){func() {}, o.killLeader, o.defragment, o.enableAuth} {
				disturb()
				moments = append(moments, o.writeAndSave())
			}

			o.compareLog()
			for _, revision := range slices.Concat(moments, []int64{1, o.last}) {
				o.compareGet(revision)
			}

			for range 30 {
				o.compareGet(1 + o.random.Int64N(o.last))
			}

			for _, h := range o.hosts {
				h.Kill()
			}

			for _, revision := range moments[1:] { // a host keeps only three archives
				o.compareRestore(revision)
			}
		})
	}
}

// oracle records what a cluster returns for the keys below "/".
type oracle struct {
	sharedDisk
	hosts  []*cluster.Host
	random *rand.Rand
	login  []string

	last   int64 // the last revision that was recorded
	states map[int64][]string
	events []string
}

func (o *oracle) killLeader() {
	leader := o.Lab.WaitLeader(o.hosts...)
	leader.Kill()
	leader.Resume()
	o.Lab.WaitHealthy(len(o.hosts), o.hosts...)
}

func (o *oracle) defragment() {
	o.Lab.WaitFor("the defragmentation", func(ctx context.Context) error {
		_, err := o.hosts[0].Client().Defragment(ctx, o.hosts[0].ClientURL())
		return err
	})
}

func (o *oracle) enableAuth() {
	o.hosts[0].EnableAuth()
	o.login = scenario.LoginFlags(o.T, cluster.Root)
}

// writeAndSave writes, saves a snapshot, and compacts. It returns a revision at which a key had a lease that the snapshot lacks.
func (o *oracle) writeAndSave() (moment int64) {
	c, first := o.hosts[0].Client(), o.last+1
	var lease *clientv3.LeaseGrantResponse
	o.Lab.WaitFor("a lease", func(ctx context.Context) (err error) {
		lease, err = c.Grant(ctx, 3600)
		return err
	})

	for range 15 {
		o.do(c, randomOp(o.random, lease.ID))
	}

	moment = o.do(c, clientv3.OpPut("/leased", "", clientv3.WithLease(lease.ID))).Put().Header.Revision
	o.retryUnless(rpctypes.ErrLeaseNotFound, func(ctx context.Context) error { _, err := c.Revoke(ctx, lease.ID); return err })
	for range 15 {
		o.do(c, randomOp(o.random, clientv3.NoLease))
	}

	o.record(c, o.do(c, clientv3.OpPut("/end", "")).Put().Header.Revision)
	o.saveFrequent(o.hosts[0], o.login...)
	compacted := first + o.random.Int64N(o.last-first+1)
	o.retryUnless(rpctypes.ErrCompacted, func(ctx context.Context) error { _, err := c.Compact(ctx, compacted); return err })
	return moment
}

// retryUnless repeats a request until it succeeds, or until its error says that an earlier try has.
func (o *oracle) retryUnless(done error, request func(context.Context) error) {
	o.Lab.WaitFor("etcd to answer", func(ctx context.Context) error {
		if err := request(ctx); !errors.Is(err, done) {
			return err
		}
		return nil
	})
}

func (o *oracle) do(c *clientv3.Client, op clientv3.Op) (r clientv3.OpResponse) {
	o.Lab.WaitFor("etcd to answer", func(ctx context.Context) (err error) {
		r, err = c.Do(ctx, op)
		return err
	})
	return r
}

func randomOp(random *rand.Rand, lease clientv3.LeaseID) clientv3.Op {
	dirs := random.Perm(3) // a transaction must not write a key twice
	key := func(dir int) string {
		return fmt.Sprintf("/%d/%s", dirs[dir], []string{"a", "ab", "ä\n", "\xff\x00"}[random.IntN(4)])
	}

	value := make([]byte, []int{0, 1, 30, 9000}[random.IntN(4)])
	for i := range value {
		value[i] = byte(random.Int())
	}

	put, deleteRange := clientv3.OpPut(key(0), string(value)), clientv3.OpDelete(fmt.Sprintf("/%d/", dirs[1]), clientv3.WithPrefix())
	leased := clientv3.OpPut(key(2), "leased", clientv3.WithLease(lease))
	exists := []clientv3.Cmp{clientv3.Compare(clientv3.Version(key(0)), ">", 0)}
	nested := clientv3.OpTxn(exists, []clientv3.Op{put, clientv3.OpTxn(nil, []clientv3.Op{deleteRange}, nil)}, []clientv3.Op{put, leased})
	ops := []clientv3.Op{put, put, put, leased, nested, nested, deleteRange, clientv3.OpDelete(key(0))}
	return ops[random.IntN(len(ops))]
}

// record reads the events and the states up to a revision.
func (o *oracle) record(c *clientv3.Client, until int64) {
	ctx, cancel := context.WithTimeout(o.Context(), time.Minute)
	defer cancel()
	for r := range c.Watch(ctx, "/", clientv3.WithPrefix(), clientv3.WithRev(o.last+1)) {
		for _, e := range r.Events {
			if e.Kv.ModRevision <= until {
				o.events = append(o.events, describeEvent(e.Kv.ModRevision, strings.ToLower(e.Type.String()), e.Kv.Key))
			}
			if e.Kv.ModRevision == until {
				cancel()
			}
		}
	}

	for o.last < until {
		o.last++
		o.states[o.last] = describeKeys(o.do(c, clientv3.OpGet("/", clientv3.WithPrefix(), clientv3.WithRev(o.last))).Get().Kvs)
	}
}

func describeEvent(revision int64, kind string, key []byte) string {
	return fmt.Sprintf("%d %s %q", revision, kind, key)
}

func describeKeys(kvs []*mvccpb.KeyValue) (all []string) {
	for _, kv := range kvs {
		all = append(all, fmt.Sprintf("%q=%.6x %d %d %d %x", kv.Key, sha256.Sum256(kv.Value), kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease))
	}
	return all
}

func eitherForm(text *string, binary []byte) []byte {
	if text != nil {
		return []byte(*text)
	}
	return binary
}

func decodeOutput[T any](d sharedDisk, args ...string) (result T) {
	d.Helper()
	r := d.run(0, append(args, "-o=json")...)
	if err := json.Unmarshal([]byte(r.Stdout), &result); err != nil {
		d.Fatalf("%v: %s", err, r)
	}
	return result
}

func (o *oracle) wantSame(what string, got, want []string) {
	o.Helper()
	if !slices.Equal(got, want) {
		o.Fatalf("%s:\n%s\nbut etcd has returned:\n%s", what, strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

type loggedChanges struct {
	Changes []snapshot.Change
	Gaps    []snapshot.Gap
}

func (o *oracle) compareLog() {
	log := decodeOutput[loggedChanges](o.sharedDisk, "snapshot", "log", fmt.Sprint("--until=", o.last), "/", o.dir)
	var got []string
	for _, c := range log.Changes {
		got = append(got, describeEvent(c.Revision, c.Type, eitherForm(c.Key, c.KeyBase64)))
	}
	o.wantSame("snapshot log", got, o.events)
	if len(log.Gaps) > 0 {
		o.Errorf("snapshot log reports the gaps %v", log.Gaps)
	}
}

func (o *oracle) compareGet(revision int64) {
	var got []*mvccpb.KeyValue
	at := fmt.Sprint("--at=", revision)
	for _, k := range decodeOutput[struct{ Keys []snapshot.Key }](o.sharedDisk, "snapshot", "get", at, "/", o.dir).Keys {
		lease, _ := strconv.ParseInt(k.Lease, 16, 64)
		got = append(got, &mvccpb.KeyValue{Key: eitherForm(k.Key, k.KeyBase64), Value: eitherForm(k.Value, k.ValueBase64),
			CreateRevision: k.CreateRevision, ModRevision: k.ModRevision, Version: k.Version, Lease: lease})
	}
	o.wantSame("snapshot get "+at, describeKeys(got), o.states[revision])
}

func (o *oracle) compareRestore(revision int64) {
	h, at := o.hosts[0], fmt.Sprint("--at=", revision)
	o.WantExit(o.restoreOn(h, "--yes", at, o.dir), 0, "restore-done")
	h.Resume()
	defer h.Stop()
	o.Lab.WaitHealthy(1, h)
	c := h.Client()
	got := o.do(c, clientv3.OpGet("/", clientv3.WithPrefix())).Get()
	o.wantSame("restore "+at, describeKeys(got.Kvs), o.states[revision])
	if got.Header.Revision <= o.last {
		o.Errorf("the revision is %d, but clients have seen %d", got.Header.Revision, o.last)
	}

	leased := got.Kvs[len(got.Kvs)-1]
	ttl, err := c.TimeToLive(o.Context(), clientv3.LeaseID(leased.Lease), clientv3.WithAttachedKeys())
	if err != nil || ttl.GrantedTTL <= 0 || len(ttl.Keys) == 0 {
		o.Errorf("%s would never expire: %+v, %v", leased.Key, ttl, err)
	}
}
