package discovery

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestDiscoveryClient bootstraps a cluster with a real etcd 2.3 as discovery service. One host registers with
// elastic-etcd's client, and two run plain etcd.
func TestDiscoveryClient(t *testing.T) {
	slots.Parallel(t)
	for _, version := range discoveryVersions() {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			lab := cluster.New(t)
			registry := lab.Host("2.3")
			lab.Found(registry)
			u := registry.ClientURL() + "/v2/keys/_etcd/registry/token"
			source := scenario.NewDiscoveryClient(t, u)
			if d := source.Look(t.Context()); !d.Missing {
				t.Fatalf("before the token exists: %+v", d)
			}

			putSize(t, u, 3)
			hosts := lab.Hosts(3, version)
			checkRegister(t, source, hosts[0], u)
			startDiscovering(hosts[1], u)
			startDiscovering(hosts[2], u)
			bootstrapFrom(lab, waitEntries(lab, source, 3), hosts[0])
			lab.WaitHealthy(3, hosts...)
		})
	}
}

func putSize(t *testing.T, u string, size int) {
	t.Helper()
	form := url.Values{"value": {fmt.Sprint(size)}}.Encode()
	req, err := http.NewRequest(http.MethodPut, u+"/_config/size", strings.NewReader(form))
	if err != nil {
		t.Fatal(err)
	}

	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}

	if err := resp.Body.Close(); err != nil || resp.StatusCode != http.StatusCreated {
		t.Fatalf("put the size: %s, %v", resp.Status, err)
	}
}

// checkRegister registers a host twice, and then checks that another value for its key
// is rejected.
func checkRegister(t *testing.T, source *discovery.V2, h *cluster.Host, u string) {
	t.Helper()
	mine := joiner.Registration(h.Name, []string{h.PeerURL()}, u)
	for range 2 {
		if err := source.Register(t.Context(), mine); err != nil {
			t.Fatal(err)
		}
	}

	if err := source.Register(t.Context(), joiner.Entry{Key: mine.Key, Value: "other"}); err == nil {
		t.Error("another value was accepted")
	}

	d := source.Look(t.Context())
	if d.Error != "" || d.Size != 3 || len(d.Entries) != 1 || d.Entries[0] != mine {
		t.Errorf("after one registration: %+v", d)
	}
}

func waitEntries(lab *cluster.Lab, source *discovery.V2, n int) (d joiner.Discovery) {
	lab.WaitFor("registrations", func(ctx context.Context) error {
		if d = source.Look(ctx); len(d.Entries) != n {
			return fmt.Errorf("got %+v", d)
		}
		return nil
	})
	return d
}

// bootstrapFrom starts etcd with the registrations that the client read. They must match what the plain etcds read.
func bootstrapFrom(lab *cluster.Lab, d joiner.Discovery, h *cluster.Host) {
	values := make([]string, len(d.Entries))
	for i, e := range d.Entries {
		values[i] = e.Value
	}
	h.Start(append(h.IdentityFlags(), "--initial-cluster="+strings.Join(values, ","),
		"--initial-cluster-state=new", "--initial-cluster-token="+d.Token)...)
}

// TestDiscoveryClientOfOurService tests the client with elastic-etcd's own service.
func TestDiscoveryClientOfOurService(t *testing.T) {
	slots.Parallel(t)
	lab := cluster.New(t)
	u := lab.StartDiscovery().NewToken(3)
	checkRegister(t, scenario.NewDiscoveryClient(t, u), lab.Host("3.6"), u)
	unknown := u[:len(u)-4] + "0000"
	if d := scenario.NewDiscoveryClient(t, unknown).Look(t.Context()); !d.Missing {
		t.Errorf("an unknown token: %+v", d)
	}
}

// TestSourcesRegistryBehind queries a member of the registry that lags and has no quorum. That member has neither the
// newest token nor the latest registrations. A host must not conclude that there is a free slot or that the token is
// wrong.
func TestSourcesRegistryBehind(t *testing.T) {
	s := newSourced(t)
	registry := s.Lab.Hosts(3, "2.3")
	s.Lab.Found(registry...)
	v := &verbs{sourced: s}
	through := func(i int, token string) string {
		return registry[i].ClientURL() + "/v2/keys/_etcd/registry/" + path.Base(token)
	}

	known := v.made("--v2", "--server", registry[2].ClientURL())
	// A second write, so that the member learns that the previous token is committed.
	v.made("--v2", "--server", registry[2].ClientURL())
	registry[2].Kill()
	s.Lab.WaitFor("the registry to have a leader again", func(ctx context.Context) error {
		return registry[0].TryPut(ctx, "led", "anew")
	})

	later := v.made("--v2", "--server", registry[0].ClientURL())
	v.byURL(through(0, known))
	for i, name := range []string{"a", "b", "c"} {
		v.put(fmt.Sprint(i+1), fmt.Sprintf("%s=http://127.99.99.%d:2380", name, i+1))
	}

	registry[0].Freeze()
	registry[1].Freeze()
	registry[2].Resume()
	s.answers(registry[2])
	for _, token := range []string{known, later} {
		s.source = []string{"-discovery=" + through(2, token)}
		s.WantWait(s.ask(s.Lab.Host("3.6")), "discovery-unreachable")
	}
}
