package discovery

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// discoveryVersions returns the etcd versions with a discovery client for the v2
// protocol. 3.7 has none.
func discoveryVersions() []string { return []string{"2.3", "3.4", "3.5", "3.6"} }

// TestDiscoveryServerBootstraps bootstraps clusters of plain etcds with only the URL of elastic-etcd's service.
func TestDiscoveryServerBootstraps(t *testing.T) {
	slots.Parallel(t)
	for _, version := range discoveryVersions() {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			lab := cluster.New(t)
			url := lab.StartDiscovery().NewToken(3)
			hosts := lab.Hosts(3, version)
			for _, h := range hosts {
				startDiscovering(h, url)
			}

			lab.WaitHealthy(3, hosts...)
			hosts[0].Put("key", "value")
			if got := hosts[2].Get("key"); got != "value" {
				t.Errorf("got %q", got)
			}

			checkFull(t, lab, url, version)
			checkInitialMemberLostItsDisk(t, hosts[1], url)
			waitRegistered(lab, url, 3)
		})
	}
}

// checkFull checks that a surplus etcd is turned away because the cluster is full.
func checkFull(t *testing.T, lab *cluster.Lab, url, version string) {
	t.Helper()
	late := lab.Host(version)
	startDiscovering(late, url)
	if code := late.WaitExit(); code != 1 || !strings.Contains(late.Log(), "cluster is full") {
		t.Errorf("a surplus etcd: exit code %d", code)
	}
}

// checkInitialMemberLostItsDisk checks that an initial member without its data does not get its slot back.
func checkInitialMemberLostItsDisk(t *testing.T, initial *cluster.Host, url string) {
	t.Helper()
	initial.Kill()
	initial.Wipe()
	startDiscovering(initial, url)
	if code := initial.WaitExit(); code != 1 || !strings.Contains(initial.Log(), "registered with discovery service") {
		t.Errorf("an initial member without its disk: exit code %d", code)
	}
}

// TestDiscoveryServerRestarts stops the service once and kills it once while etcds
// wait. They still find each other.
func TestDiscoveryServerRestarts(t *testing.T) {
	slots.Parallel(t)
	for _, version := range discoveryVersions() {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			lab := cluster.New(t)
			service := lab.StartDiscovery()
			url := service.NewToken(3)
			hosts := lab.Hosts(3, version)
			// Start replaces the process, so service.Process must be read when the
			// function is called.
			stop := func() error { return service.TryStop() }
			kill := func() error { return service.TryKill() }
			for i, end := range []func() error{stop, kill} {
				startDiscovering(hosts[i], url)
				waitRegistered(lab, url, i+1)
				scenario.WaitLogged(lab, hosts[i], "waiting for")
				if err := end(); err != nil {
					t.Fatal(err)
				}
				service.Start()
				waitRegistered(lab, url, i+1)
			}

			startDiscovering(hosts[2], url)
			lab.WaitHealthy(3, hosts...)
		})
	}
}

func startDiscovering(h *cluster.Host, url string) {
	// The default fallback of 2.3 to 3.5 would turn a surplus etcd into a proxy.
	h.Start(append(h.IdentityFlags(), "--discovery="+url, "--discovery-fallback=exit")...)
}

func waitRegistered(lab *cluster.Lab, url string, n int) {
	lab.WaitFor(fmt.Sprintf("%d registered members", n), func(ctx context.Context) error {
		names, err := registered(ctx, url)
		if err == nil && len(names) != n {
			err = fmt.Errorf("registered: %q", names)
		}
		return err
	})
}

// registered returns the registrations of a token.
func registered(ctx context.Context, url string) ([]string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}

	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()

	var answer struct {
		Node struct{ Nodes []struct{ Value string } }
	}
	if err := json.NewDecoder(res.Body).Decode(&answer); err != nil {
		return nil, fmt.Errorf("read %s: %s: %w", url, res.Status, err)
	}

	var values []string
	for _, n := range answer.Node.Nodes {
		values = append(values, n.Value)
	}

	return values, nil
}
