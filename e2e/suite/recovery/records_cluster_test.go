package recovery

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/joiner"
)

const placeholder = "{}"

// recordsCluster is a group of three hosts whose token and snapshots are in a bucket, so it has a use for every record.
type recordsCluster struct {
	*bucketBackup
	etcd *clientv3.Client // nil once the cluster is gone
	// outsider runs, in this process, the writers whose commands need systemd.
	outsider        *host.Host
	members         joiner.Cluster
	deletionChecked map[*records.Record]bool
}

func newRecordsCluster(t *testing.T) *recordsCluster {
	const version = "3.6" // its members publish their readiness for the next one
	c := &recordsCluster{bucketBackup: newBucketBackup(t, 3, version), deletionChecked: map[*records.Record]bool{}}
	newToken := cluster.Command{Args: []string{"discovery", "new", "--size=3", "--server=" + c.url}, Env: c.env}
	c.url = strings.TrimSpace(c.Want(c.Lab.ElasticRun(newToken), 0).Stdout)
	c.env = append(c.env, "ELASTIC_ETCD_SNAPSHOT_EVERY=auto")

	c.boot()
	c.connectOutsider()
	c.putDroppedSecret()
	for _, h := range c.Hosts {
		c.Want(c.start(h, "maintain").Wait(), 0)
	}

	return c
}

func (c *recordsCluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *recordsCluster) start(h *cluster.Host, args ...string) *cluster.Running {
	args = append(args, "--secret-file="+c.Secret, "--discovery="+c.url, "--group", "--dead-after=1h", "--timeout=2h",
		"--name="+h.Name, "--address="+h.Addr, "--data-dir="+h.DataDir, "--etcd-version="+h.Version)
	return c.Lab.ElasticStart(cluster.Command{Args: args, Env: c.env})
}

func (c *recordsCluster) boot() {
	var runs []*cluster.Running
	for _, h := range c.Hosts {
		runs = append(runs, c.start(h, "-o=flags"))
	}
	for i, h := range c.Hosts {
		c.StartEtcd(h, c.Want(runs[i].Wait(), 0).Stdout)
	}

	c.WaitServing()
	c.etcd = c.Admin(c.Hosts[0])
}

func (c *recordsCluster) connectOutsider() {
	cas, err := secret.ReadFile(c.Secret)
	c.must(err)
	dir := c.Hosts[0].DataDir + ".tls/"
	s := settings.Settings{
		Policy:     joiner.Policy{Name: "outsider", DataDir: c.TempDir()},
		Endpoints:  c.etcd.Endpoints(),
		SecretMode: settings.SecretIssues, CAs: cas,
		Client:  etcdapi.TLSFiles{CA: dir + "ca.pem", Cert: dir + "admin.pem", Key: dir + "admin-key.pem"},
		Timeout: time.Minute,
	}
	s.Etcd.Given = true
	s.Sources.Bootstrap.Bucket = c.store()

	log := logrus.New()
	log.SetOutput(c.Output())
	c.outsider, err = host.New(s, logging.NewReporter(log), host.Options{})
	c.must(err)
	c.Cleanup(c.outsider.Close)

	// The members cannot agree on their version once one is down, and no readiness is published without it.
	c.Lab.WaitFor("the version of the cluster", func(ctx context.Context) error {
		status, err := host.AwaitQuorum(ctx, s.Policy, c.outsider.Observe)
		c.members = status.Cluster
		if err == nil && c.members.Version.Minor == 0 {
			return fmt.Errorf("it is %s", c.members.Version)
		}
		return err
	})
}

// putDroppedSecret writes what an earlier rotation would have left.
func (c *recordsCluster) putDroppedSecret() {
	former, err := secret.ReadFile(c.NewSecret("former.secret"))
	c.must(err)
	value := rotation.SignDropped(c.outsider.Settings().CAs, secret.Dropped{former[0].Revocation()})
	_, err = c.etcd.Put(c.Context(), records.DroppedSecrets.Name, string(value))
	c.must(err)
}

// maintain runs maintain on the first host. The callers judge it by the records, because a member is down.
func (c *recordsCluster) maintain() {
	c.Log(c.start(c.Hosts[0], "maintain").Wait())
	c.syncSettings()
}

// syncSettings makes the calls that maintain makes only under systemd, for a host that has a copy of the settings.
func (c *recordsCluster) syncSettings() {
	own := clusterconf.Record{Cluster: c.members.ID, Generation: 1, Values: clusterconf.Values{clusterconf.Quota: "4000000000"}}
	store := c.outsider.SettingsStore(c.members)
	stored, err := store.Read(c.Context(), clusterconf.Copy{Record: own})
	c.must(err)

	if stored.NeedsRepair() {
		c.must(store.Write(c.Context(), stored, stored.Newest.Record))
	}
	c.must(store.Publish(c.Context(), stored, clusterconf.Report{Cluster: c.members.ID, Member: c.members.Members[0].ID}))
}

func (c *recordsCluster) saveSnapshots() {
	c.Want(c.start(c.Hosts[0], "snapshot", "save").Wait(), 0)
	c.Want(c.start(c.Hosts[0], "snapshot", "save", "--frequent").Wait(), 0)
}

// saveWithoutUpload saves a snapshot that changes no record.
func (c *recordsCluster) saveWithoutUpload() (file string) {
	return strings.TrimSpace(c.Want(c.start(c.Hosts[0], "snapshot", "save", "--bucket=no").Wait(), 0).Stdout)
}

// restore replaces the cluster by one that has only the first host.
func (c *recordsCluster) restore(file string) {
	for _, h := range c.Hosts[:2] {
		h.Kill()
	}
	c.Hosts = c.Hosts[:1]

	util, err := etcds.EtcdutlFor(c.Hosts[0].Version)
	c.must(err)
	c.Want(c.start(c.Hosts[0], "restore", "--yes", "--identity=backup.key", "--etcdutl="+util, file).Wait(), 0)
	c.boot()
}

// read returns the names and values of each row. It fails the test for a key or an object that has no row.
func (c *recordsCluster) read() map[*records.Record]map[string]string {
	found := map[*records.Record]map[string]string{}
	add := func(place records.Place, name, value string, isLeased bool) {
		r := records.Find(place, name)
		if r == nil {
			c.Fatalf("%s needs a row in internal/rules/records/table.go", name)
		}
		if isLeased != r.Leased {
			c.Errorf("%s has a lease: %t, but its row says %t", name, isLeased, r.Leased)
		}

		if found[r] == nil {
			found[r] = map[string]string{}
		}
		found[r][name] = value
	}

	store := c.store()
	objects, err := store.List(c.Context(), 1000)
	c.must(err)
	for _, listed := range objects {
		object, err := store.Get(c.Context(), listed.Name, 16<<20)
		c.must(err)
		add(records.Bucket, listed.Name, string(object.Data), false)
	}

	if c.etcd == nil {
		return found
	}

	keys, err := c.etcd.Get(c.Context(), records.Prefix, clientv3.WithPrefix())
	c.must(err)
	for _, kv := range keys.Kvs {
		add(records.Etcd, string(kv.Key), string(kv.Value), kv.Lease != 0)
	}

	return found
}

// delete deletes the keys of the rows in one revision, as etcdctl del --prefix does, and their objects.
func (c *recordsCluster) delete(rows []*records.Record) {
	found := c.read()
	var deletions []clientv3.Op
	for _, r := range rows {
		for name := range found[r] {
			if r.Place == records.Bucket {
				c.must(c.store().Delete(c.Context(), name))
			} else {
				deletions = append(deletions, clientv3.OpDelete(name))
			}
		}
	}

	if len(deletions) > 0 {
		_, err := c.etcd.Txn(c.Context()).Then(deletions...).Commit()
		c.must(err)
	}
}

// putPlaceholders writes a placeholder for each of the rows that has no record.
func (c *recordsCluster) putPlaceholders(rows []*records.Record) {
	found := c.read()
	for _, r := range rows {
		switch {
		case len(found[r]) > 0:
		case r.Place == records.Bucket:
			c.must(c.store().Put(c.Context(), strings.ReplaceAll(r.String(), "*", "1"), []byte(placeholder)))
		default:
			c.putPlaceholderKey(r)
		}
	}
}

func (c *recordsCluster) putPlaceholderKey(r *records.Record) {
	name := r.Name
	if strings.HasSuffix(name, "/") {
		name += "1"
	}

	lease := clientv3.NoLease
	if r.Leased {
		granted, err := c.etcd.Grant(c.Context(), int64(time.Hour.Seconds()))
		c.must(err)
		lease = granted.ID
	}

	_, err := c.etcd.Put(c.Context(), name, placeholder, clientv3.WithLease(lease))
	c.must(err)
}
