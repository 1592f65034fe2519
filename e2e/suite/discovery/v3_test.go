package discovery

import (
	"context"
	"fmt"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// registry is a v3 etcd with one discovery token.
type registry struct {
	*sourced
	etcd   *cluster.Host
	client *clientv3.Client
	token  string
}

// newRegistry starts an etcd with a token in etcd's own format
// (etcd.io/docs/v3.6/dev-internal/discovery_protocol).
func newRegistry(t *testing.T, version string, size int) *registry {
	t.Helper()
	s := newSourced(t)
	etcd := s.Lab.Host(version)
	s.Lab.Found(etcd)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{etcd.ClientURL()}, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })

	r := &registry{s, etcd, client, "6c007a14875d53d9bf0ef5a6fc0257c817f0fb83"}
	etcd.Put(r.key("_config/size"), fmt.Sprint(size))
	s.source = []string{"--discovery-token=" + r.token, "--discovery-endpoints=" + etcd.ClientURL()}
	return r
}

func (r *registry) key(rest string) string { return "/_etcd/registry/" + r.token + "/" + rest }

// plain starts a plain etcd with the token.
func (r *registry) plain(h *cluster.Host) {
	r.Helper()
	h.Start(append(h.IdentityFlags(), r.source...)...)
}

func (r *registry) registered(ctx context.Context) (int, error) {
	resp, err := r.client.Get(ctx, r.key("members/"), clientv3.WithPrefix(), clientv3.WithCountOnly())
	if err != nil {
		return 0, err
	}
	return int(resp.Count), nil
}

func (r *registry) waitRegistered(n int) {
	r.Helper()
	r.Lab.WaitFor(fmt.Sprintf("%d registrations", n), func(ctx context.Context) error {
		if got, err := r.registered(ctx); err != nil || got < n {
			return fmt.Errorf("%d registered, %w", got, err)
		}
		return nil
	})
}

// TestSourcesV3 bootstraps clusters of plain etcd and elastic-etcd with one token. It varies which of them registers
// first, and uses each v3 version as the registry.
func TestSourcesV3(t *testing.T) {
	slots.Parallel(t)
	for _, c := range []struct {
		version, registry string
		plain             int // number of plain etcds among the three
		plainFirst        bool
	}{
		{"3.6", "3.4", 1, true}, {"3.6", "3.7", 2, false}, {"3.7", "3.5", 1, false}, {"3.7", "3.6", 2, true},
		{"2.3", "3.6", 0, false}, {"3.5", "3.6", 0, false}, {"3.7", "3.7", 0, false},
	} {
		t.Run(fmt.Sprintf("%s in %s, %d plain, first %t", c.version, c.registry, c.plain, c.plainFirst), func(t *testing.T) {
			r := newRegistry(t, c.registry, 3)
			hosts := r.Lab.Hosts(3, c.version)
			plain := func() {
				for _, h := range hosts[:c.plain] {
					r.plain(h)
				}
			}

			if c.plainFirst {
				plain()
				r.waitRegistered(c.plain)
			}

			var runs []*cluster.Running
			for _, h := range hosts[c.plain:] {
				runs = append(runs, r.ask(h))
			}

			if !c.plainFirst {
				r.waitRegistered(len(runs))
				plain()
			}

			for i, run := range runs {
				result := run.Wait()
				r.Want(result, 0, scenario.BootstrapReasons)
				hosts[c.plain+i].StartWith(result.Stdout)
			}

			r.Lab.WaitHealthy(3, hosts...)
			r.oneCluster(hosts)
		})
	}
}

// oneCluster checks that all hosts have the same cluster ID, and that the members have
// their registered IDs.
func (r *registry) oneCluster(hosts []*cluster.Host) {
	r.Helper()
	for _, h := range hosts[1:] {
		if h.ClusterID() != hosts[0].ClusterID() {
			r.Fatalf("%s is in cluster %x, %s in %x", h.Name, h.ClusterID(), hosts[0].Name, hosts[0].ClusterID())
		}
	}

	keys, err := r.client.Get(context.Background(), r.key("members/"), clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		r.Fatal(err)
	}

	for _, m := range hosts[0].Members() {
		if !strings.Contains(fmt.Sprint(keys.Kvs), fmt.Sprintf("members/%x", m.ID)) {
			r.Fatalf("member %x is not registered: %v", m.ID, keys.Kvs)
		}
	}
}

// TestSourcesV3Surplus runs more hosts than the cluster size allows. The surplus ones find a full cluster, and join
// when it may grow.
func TestSourcesV3Surplus(t *testing.T) {
	r := newRegistry(t, "3.6", 3)
	hosts := r.Lab.Hosts(6, etcds.Newest())
	var runs []*cluster.Running
	for _, h := range hosts {
		runs = append(runs, r.ask(h))
	}

	members := r.StartAdmitted(hosts, runs)
	if len(members) != 3 {
		t.Fatalf("%d hosts bootstrapped the cluster, want 3", len(members))
	}

	r.Lab.WaitHealthy(3, members...)
	late := scenario.Without(scenario.Without(scenario.Without(hosts, members[0]), members[1]), members[2])[0]
	r.bring("join-listed", late, "-cluster-size=4")
	r.Lab.WaitHealthy(4, append(members, late)...)
	r.waitRegistered(4) // the new host registers to lead others to the cluster
}

// TestSourcesV3Registrants kills a host after its registration, before the others boot.
func TestSourcesV3Registrants(t *testing.T) {
	r := newRegistry(t, "3.6", 3)
	hosts := r.Lab.Hosts(4, "3.6")
	first := r.ask(hosts[0])
	r.waitRegistered(1)
	if err := first.TryKill(); err != nil {
		t.Fatal(err)
	}

	others := []*cluster.Running{r.ask(hosts[1]), r.ask(hosts[2])}
	for i, run := range others { // they do not wait for the dead host, which has registered
		result := run.Wait()
		r.Want(result, 0, scenario.BootstrapReasons)
		hosts[i+1].StartWith(result.Stdout)
	}

	r.Lab.WaitLeader(hosts[1], hosts[2])
	hosts[1].Put("key", "value")
	t.Run("comes back", func(t *testing.T) {
		r.bring("join-listed", hosts[0])
		r.Lab.WaitHealthy(3, hosts[:3]...)
		r.WantKey(hosts[0], "value")
	})

	t.Run("never comes back", func(t *testing.T) {
		hosts[0].Kill()
		r.bring("join-listed", hosts[3])
		r.Lab.WaitHealthy(3, hosts[1:]...)
	})

	t.Run("all down, one lost its disk", func(t *testing.T) {
		for _, h := range hosts[1:] {
			h.Kill()
		}
		hosts[1].Wipe()
		r.WantWait(r.ask(hosts[1]), "founder-lost-disk")
	})
}

// TestSourcesV3Never kills a registered host, which never returns. The others bootstrap the cluster without it, and a
// surplus host replaces it.
func TestSourcesV3Never(t *testing.T) {
	r := newRegistry(t, "3.6", 3)
	hosts := r.Lab.Hosts(4, etcds.Newest())
	gone := r.ask(hosts[0])
	r.waitRegistered(1)
	if err := gone.TryKill(); err != nil {
		t.Fatal(err)
	}
	r.all(scenario.BootstrapReasons, hosts[1:3]...)
	r.Lab.WaitLeader(hosts[1], hosts[2])
	r.bring("join-listed", hosts[3])
	r.Lab.WaitHealthy(3, hosts[1:]...)
}

// TestSourcesV3Down checks that without the registry no host bootstraps a cluster, but all hosts with data resume. An
// unknown token is reported as such.
func TestSourcesV3Down(t *testing.T) {
	r := newRegistry(t, "3.6", 1)
	h := r.Lab.Host("3.6")
	r.source[0] += "x"
	r.Want(r.ask(h).Wait(), 78, "discovery-token-unknown")
	r.source[0] = strings.TrimSuffix(r.source[0], "x")
	r.etcd.Put(r.key("_config/size"), "one")
	r.Want(r.ask(h).Wait(), 78, "discovery-entry-invalid")
	r.etcd.Put(r.key("_config/size"), "1")
	r.etcd.Freeze()
	r.WantWait(r.ask(h), "discovery-unreachable")
	r.etcd.Thaw()
	r.bring("found", h)
	r.Lab.WaitHealthy(1, h)
	h.Kill()
	r.etcd.Kill()
	r.bring(scenario.ResumeReasons, h)
	r.Lab.WaitHealthy(1, h)
}

// TestGCHostile registers keys that look like other ones. gc must not free the slot of an initial member, or delete
// other keys.
func TestGCHostile(t *testing.T) {
	r := newRegistry(t, "3.6", 1)
	hosts := r.Lab.Hosts(1, "3.6")
	r.all(scenario.BootstrapReasons, hosts...)
	r.Lab.WaitHealthy(1, hosts...)
	initial := fmt.Sprintf("%x", hosts[0].Members()[0].ID)
	before := r.etcd.Get(r.key("members/" + initial))
	for _, hostile := range []string{"members//" + initial, "members/../_config/size", "members/./" + initial, "members2/abc", "members/" + initial + " "} {
		r.etcd.Put(r.key(hostile), "x=http://127.99.99.99:2380")
	}

	r.etcd.Put(r.key("members/abc"), "late=http://127.99.99.98:2380")
	r.etcd.Put(r.key("members/abd "), " spaced=http://127.99.99.97:2380\n")
	const gone = "late=http://127.99.99.98:2380\nspaced=http://127.99.99.97:2380\n"
	dry := r.Lab.Elastic(append([]string{"discovery", "gc", "--dry-run"}, r.source...)...)
	gc := r.Lab.Elastic(append([]string{"discovery", "gc"}, r.source...)...)
	for _, r := range []cluster.Result{dry, gc} {
		if r.Code != 75 || r.Stdout != gone || !strings.Contains(r.Stderr, "delete it by hand; delete registration ") {
			t.Errorf("gc: %s", r)
		}
	}

	if n, err := r.registered(t.Context()); err != nil || n != 5 { // the initial member and the hostile keys below members/
		t.Errorf("%d registrations, %v", n, err)
	}

	if after := r.etcd.Get(r.key("members/" + initial)); after != before || r.etcd.Get(r.key("_config/size")) != "1" {
		t.Errorf("the initial member's registration is %q, was %q", after, before)
	}
}
