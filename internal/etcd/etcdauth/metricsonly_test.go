package etcdauth

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func metricsAddition(t *testing.T) Addition {
	t.Helper()
	client, err := NewMetricsClient("app")
	must(t, err)
	return Addition{Client: client, Out: Out(filepath.Join(t.TempDir(), "app")), Auth: AuthRequest{Trigger: NewClient}}
}

// TestMetricsOnly: neither the files nor the user of a metrics-only client can be used to log in, and adding a client
// with the same name later does not change that.
func TestMetricsOnly(t *testing.T) {
	etcd, c := startEtcd(t)
	a := metricsAddition(t)
	_, err := c.Add(t.Context(), a)
	must(t, err)
	etcd.wantChanges(t, "RoleAdd UserAdd UserGrantRole")
	renewed, err := c.Renew(t.Context(), "app", a.Out)
	must(t, err)
	if renewed.JSON().Prometheus == nil || a.Out.certificate() == nil || a.Out.commonName() != "" || a.Out.password() != "" {
		t.Errorf("got %+v with the common name %q", renewed, a.Out.commonName())
	}

	login := addition(t, "/app/")
	login.Client, login.Out, login.Replace = login.Client.WithoutPassword(), a.Out, true
	if _, err := c.Add(t.Context(), login); exit.Code(err) != joiner.ExitNeedsHuman {
		t.Errorf("a login of the same name: got %v", err)
	}

	etcd.wantChanges(t, "")
}

// TestMetricsOnlyOverALogin: a metrics-only client may reuse neither the name nor the directory of a client that can
// log in. Otherwise Prometheus would get that client's password along with the directory.
func TestMetricsOnlyOverALogin(t *testing.T) {
	etcd, c := startEtcd(t)
	login, a := addition(t, "/app/"), metricsAddition(t)
	_, err := c.Add(t.Context(), login)
	must(t, err)
	etcd.wantChanges(t, stepsOfAdd)
	if _, err := c.Add(t.Context(), a); exit.Code(err) != joiner.ExitNeedsHuman {
		t.Errorf("its name: got %v", err)
	}

	_, err = c.Remove(t.Context(), "app")
	must(t, err)
	a.Out = login.Out
	if _, err := c.Add(t.Context(), a); exit.Code(err) != joiner.ExitNeedsHuman {
		t.Errorf("its directory: got %v", err)
	}

	etcd.wantChanges(t, "UserDelete RoleDelete")
}

func TestScrapeTargets(t *testing.T) {
	got := scrapeTargets(joiner.Cluster{Members: []joiner.Member{
		{ClientURLs: []string{"https://n2:2379", "https://10.0.0.2:2379"}, Health: joiner.Health{Reached: "https://10.0.0.2:2379"}},
		{ClientURLs: []string{"http://10.0.0.1:4001", "https://10.0.0.1:2379", "https://n1:2379"}},
		{ClientURLs: []string{"https://10.0.0.3:2379"}, Learner: true},
		{},
	}})
	if want := []string{"10.0.0.1:2379", "10.0.0.2:2379"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
