package recovery

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
)

const tickSavedChanges = "saved the changes"

// changesOracle writes a random history to a cluster, and records what etcd returns for it. It compares that with an
// etcd that etcdutl has restored from a rebuilt snapshot.
type changesOracle struct {
	*testing.T
	host   *cluster.Host // saves the changes
	client *clientv3.Client
	lab    *cluster.Lab

	env           []string
	hostFlags     func(*cluster.Host) []string
	identityFlags []string // of a command that decrypts the backups
	location      string   // of the backups
	binary        string   // "" means this release

	source *rand.ChaCha8
	random *rand.Rand
	copies *cluster.Lab

	moments []*recordedMoment
	// ttls has the leases that existed at a tick. Of the others, the backups cannot know the TTL.
	ttls map[clientv3.LeaseID]int64
}

// recordedMoment is what etcd has returned for a revision.
type recordedMoment struct {
	timeline snapcatalog.TimelineID
	revision int64
	keys     []string
	// hashes has the HashKV by the revision of the last compaction, because it depends on that.
	hashes map[int64]uint32
}

// newChangesOracle takes its seed from ELASTIC_ETCD_SEED.
func newChangesOracle(t *testing.T, h *cluster.Host, round int) *changesOracle {
	var seed [32]byte
	copy(seed[:], fmt.Sprint(os.Getenv("ELASTIC_ETCD_SEED"), "/", h.Version, "/", round))
	o := &changesOracle{T: t, host: h, source: rand.NewChaCha8(seed), copies: cluster.New(t)}
	o.random, o.ttls = rand.New(o.source), map[clientv3.LeaseID]int64{}
	return o
}

// newDirectoryOracle returns the oracle of a new cluster, whose hosts share one directory for their snapshots.
func newDirectoryOracle(s *scenario.Scenario, hosts []*cluster.Host, round int) *changesOracle {
	s.Bootstrap(hosts...)
	o := newChangesOracle(s.T, hosts[0], round)
	o.lab, o.client, o.hostFlags = s.Lab, o.host.Client(), (*cluster.Host).IdentityFlags
	o.location = s.TempDir()
	o.env = []string{"ELASTIC_ETCD_SNAPSHOT_DIR=" + o.location, "ELASTIC_ETCD_SNAPSHOT_EVERY=auto"}
	return o
}

// newBucketOracle returns the oracle of a new cluster with a secret, whose hosts encrypt their backups.
func newBucketOracle(s *bucketBackup, round int) *changesOracle {
	s.Bootstrap()
	s.Want(s.RunElastic(s.Hosts[0], "auth", "enable"), 0)

	o := newChangesOracle(s.T, s.Hosts[0], round)
	o.lab, o.client, o.hostFlags = s.Lab, s.Admin(o.host), s.Flags
	o.env = append(slices.Clip(s.env), "ELASTIC_ETCD_SNAPSHOT_BUCKET="+s.url, "ELASTIC_ETCD_SNAPSHOT_EVERY=auto")
	o.location, o.identityFlags = s.url, []string{"--identity=backup.key"}
	o.addReader()
	return o
}

func (o *changesOracle) run(h *cluster.Host, args ...string) cluster.Result {
	o.Helper()
	return o.lab.ElasticRun(cluster.Command{Args: slices.Concat(o.hostFlags(h), args), Env: o.env, Binary: o.binary})
}

func (o *changesOracle) failOn(err error) {
	o.Helper()
	if err != nil {
		o.Fatal(err)
	}
}

func (o *changesOracle) succeed(h *cluster.Host, args ...string) cluster.Result {
	o.Helper()
	r := o.run(h, args...)
	if r.Code != 0 {
		o.Fatalf("%q: %s", args, r)
	}
	return r
}

// do repeats a request that fails, as during an election.
func (o *changesOracle) do(op clientv3.Op) (r clientv3.OpResponse) {
	o.Helper()
	o.lab.WaitFor("etcd to answer", func(ctx context.Context) (err error) {
		r, err = o.client.Do(ctx, op)
		return err
	})
	return r
}

func (o *changesOracle) revision() int64 { return o.do(clientv3.OpGet("/")).Get().Header.Revision }

func (o *changesOracle) randomValue(size int) string {
	value := make([]byte, size)
	_, _ = o.source.Read(value) // never fails
	return string(value)
}

// fill makes the snapshots large enough for changes to be saved, and larger than the changes of a test.
func (o *changesOracle) fill() {
	for i := range 4 {
		o.do(clientv3.OpPut(fmt.Sprint("/ballast/", i), o.randomValue(1<<20)))
	}
}

// maintain lets the hosts publish that their release reads changes.
func (o *changesOracle) maintain(hosts ...*cluster.Host) {
	o.Helper()
	for _, h := range hosts {
		o.succeed(h, "maintain")
	}
}

func (o *changesOracle) runTick() cluster.Result {
	return o.run(o.host, "snapshot", "save", "--frequent")
}

// tick returns the result of the first tick that finds a quorum.
func (o *changesOracle) tick(says string) (r cluster.Result) {
	o.Helper()
	waitForTick(o.T, o.lab, says, func() cluster.Result {
		r = o.runTick()
		return r
	})
	o.wantNoDamage(r)
	return r
}

// beginChain saves the first two snapshots of a timeline, and returns the result of the first tick. Only the size of
// the first snapshot shows that changes are worth saving.
func (o *changesOracle) beginChain() cluster.Result {
	o.Helper()
	first := o.tick(tickSaved)
	o.do(clientv3.OpPut("/chain", "begins"))
	o.tick(tickSaved)
	return first
}

func (o *changesOracle) grant(ttl int64) (id clientv3.LeaseID) {
	o.lab.WaitFor("a lease", func(ctx context.Context) error {
		lease, err := o.client.Grant(ctx, ttl)
		if err == nil {
			id = lease.ID
		}
		return err
	})
	return id
}

// write makes random changes, with a lease that stays and one that it revokes.
func (o *changesOracle) write() {
	ttl := 3600 + o.random.Int64N(3600)
	kept, revoked := o.grant(ttl), o.grant(ttl)
	o.ttls[kept] = ttl

	for range 12 {
		o.do(randomOp(o.random, revoked))
	}
	o.do(clientv3.OpPut("/revoked", "", clientv3.WithLease(revoked)))
	_, err := o.client.Revoke(o.Context(), revoked)
	o.failOn(err)

	o.do(clientv3.OpPut("/kept", "", clientv3.WithLease(kept)))
	for range 12 {
		o.do(randomOp(o.random, kept))
	}
}

// writeAndSave fails unless a tick saves changes and no snapshot. It returns one of their revisions.
func (o *changesOracle) writeAndSave() *recordedMoment {
	o.Helper()
	before := o.revision()
	o.write()
	m := o.recordAfter(before)
	o.tick(tickSavedChanges)
	return m
}

// recordAfter records a random revision after one.
func (o *changesOracle) recordAfter(revision int64) *recordedMoment {
	return o.record(revision + 1 + o.random.Int64N(o.revision()-revision))
}

func (o *changesOracle) timeline() snapcatalog.TimelineID {
	return snapcatalog.ParseTimeline(o.do(clientv3.OpGet(snapcatalog.TimelineKey)).Get().Kvs[0].Value).ID
}

func (o *changesOracle) record(revision int64) *recordedMoment {
	all := o.do(clientv3.OpGet("", clientv3.WithPrefix(), clientv3.WithRev(revision))).Get().Kvs
	m := &recordedMoment{o.timeline(), revision, describeKeys(all), map[int64]uint32{}}
	o.recordHash(m)
	o.moments = append(o.moments, m)
	return m
}

func (o *changesOracle) recordHash(m *recordedMoment) {
	revision := m.revision
	if revision == o.revision() {
		revision = 0 // older versions refuse the number of a revision that is the last compacted one
	}

	r, err := o.client.HashKV(o.Context(), o.client.Endpoints()[0], revision)
	if !errors.Is(err, rpctypes.ErrCompacted) {
		o.failOn(err)
		m.hashes[r.CompactRevision] = r.Hash
	}
}

func (o *changesOracle) compact(revision int64) {
	_, err := o.client.Compact(o.Context(), revision, clientv3.WithCompactPhysical())
	o.failOn(err)

	timeline := o.timeline()
	for _, m := range o.moments {
		if m.timeline == timeline && m.revision >= revision {
			o.recordHash(m)
		}
	}
}

// reader is the user with whom the oracle logs in to a copy, if that has authentication enabled.
var reader = cluster.User{Name: "reader", Password: "password of the reader"}

func (o *changesOracle) addReader() {
	_, err := o.client.UserAdd(o.Context(), reader.Name, reader.Password)
	o.failOn(err)
	if _, err := o.client.RoleAdd(o.Context(), "root"); !errors.Is(err, rpctypes.ErrRoleAlreadyExist) {
		o.failOn(err)
	}
	_, err = o.client.UserGrantRole(o.Context(), reader.Name, "root")
	o.failOn(err)
}

// withCopy calls read with a client of an etcd that etcdutl has restored from the snapshot that the flags choose.
func (o *changesOracle) withCopy(flags []string, read func(*clientv3.Client)) {
	o.Helper()
	h := o.copies.Host(o.host.Version)
	file := filepath.Join(o.TempDir(), "rebuilt.db")
	r := o.succeed(o.host, slices.Concat([]string{"snapshot", "check", "--write=" + file}, flags, o.identityFlags)...)
	o.Logf("%s", r)
	o.wantNoDamage(r)

	util, err := etcds.EtcdutlFor(h.Version)
	o.failOn(err)
	restore := exec.Command(util, "snapshot", "restore", file, "--data-dir="+h.DataDir, "--name="+h.Name,
		"--initial-cluster="+cluster.InitialCluster(h), "--initial-advertise-peer-urls="+h.PeerURL())
	if out, err := restore.CombinedOutput(); err != nil {
		o.Fatalf("etcdutl: %v: %s", err, out)
	}

	h.Start(append(h.IdentityFlags(), "--heartbeat-interval=10", "--election-timeout=50")...) // it only has to elect itself
	defer h.Kill()
	var c *clientv3.Client
	o.copies.WaitFor("the copy to serve", func(ctx context.Context) (err error) {
		if _, err := scenario.HTTPGet(ctx, h.ClientURL()+"/version"); err != nil {
			return err
		}
		config := clientv3.Config{Endpoints: []string{h.ClientURL()}, Logger: zap.NewNop(), Context: o.Context()}
		config.Username, config.Password = reader.Name, reader.Password
		c, err = clientv3.New(config)
		return err
	})
	defer c.Close()
	read(c)
}

func (o *changesOracle) wantNoDamage(r cluster.Result) {
	o.Helper()
	for _, complaint := range []string{
		"is ignored", "choosing another snapshot", "cannot be restored", "was damaged", "cannot be read",
		"is given up", // by older releases
	} {
		if strings.Contains(r.Stderr, complaint) {
			o.Fatalf("the backups are damaged: %s", r)
		}
	}
}

// compare restores moments by their timeline and revision.
func (o *changesOracle) compare(moments ...*recordedMoment) {
	o.Helper()
	for _, m := range moments {
		flags := []string{fmt.Sprint("--timeline=", m.timeline), fmt.Sprint("--at=", m.revision)}
		o.withCopy(flags, func(c *clientv3.Client) { o.wantMoment(c, m) })
	}
}

// compareLatest restores without naming a moment, which must give the current keys and users.
func (o *changesOracle) compareLatest() {
	o.Helper()
	m := o.record(o.revision())
	want, err := o.client.UserList(o.Context())
	o.failOn(err)

	o.withCopy(nil, func(c *clientv3.Client) {
		o.wantMoment(c, m)
		got, err := c.UserList(o.Context())
		o.failOn(err)
		if !slices.Equal(got.Users, want.Users) {
			o.Errorf("the copy has the users %q, want %q", got.Users, want.Users)
		}
	})
}

func (o *changesOracle) wantMoment(c *clientv3.Client, m *recordedMoment) {
	o.Helper()
	got, err := c.Get(o.Context(), "", clientv3.WithPrefix())
	o.failOn(err)
	if got.Header.Revision != m.revision {
		o.Fatalf("the copy has revision %d, want %d", got.Header.Revision, m.revision)
	}
	if keys := describeKeys(got.Kvs); !slices.Equal(keys, m.keys) {
		o.Fatalf("at revision %d, the copy has:\n%s\nbut etcd has returned:\n%s",
			m.revision, strings.Join(keys, "\n"), strings.Join(m.keys, "\n"))
	}

	hash, err := c.HashKV(o.Context(), c.Endpoints()[0], 0)
	o.failOn(err)
	want, isKnown := m.hashes[hash.CompactRevision]
	if !isKnown && hash.CompactRevision == m.revision {
		o.Logf("etcd returns no hash for revision %d, because that is the last compacted one", m.revision)
	} else if hash.Hash != want {
		o.Fatalf("at revision %d, the copy has the hash %d and is compacted at %d, but etcd has returned %v",
			m.revision, hash.Hash, hash.CompactRevision, m.hashes)
	}

	for _, kv := range got.Kvs {
		if kv.Lease != 0 {
			o.wantLease(c, kv)
		}
	}
}

func (o *changesOracle) wantLease(c *clientv3.Client, kv *mvccpb.KeyValue) {
	o.Helper()
	got, err := c.TimeToLive(o.Context(), clientv3.LeaseID(kv.Lease), clientv3.WithAttachedKeys())
	o.failOn(err)
	if !slices.ContainsFunc(got.Keys, func(key []byte) bool { return slices.Equal(key, kv.Key) }) {
		o.Fatalf("%q would never expire: %+v", kv.Key, got)
	}

	want, isKnown := o.ttls[got.ID]
	if !isKnown {
		want = keyspace.RevivedLeaseTTL
	}
	if got.GrantedTTL != want {
		o.Errorf("the lease of %q has the TTL %d, want %d", kv.Key, got.GrantedTTL, want)
	}
}
