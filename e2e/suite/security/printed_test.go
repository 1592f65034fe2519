package security

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestSettingsForPatroni checks that client add prints settings that suit Patroni's version and a load balancer.
func TestSettingsForPatroni(t *testing.T) {
	s := scenario.NewSecretCluster(t, 1, "3.6")
	h := s.Hosts[0]
	s.StartEtcd(h, s.Want(s.RunElastic(h, "-o=flags", "--new", "--cert-names=lb.example,fd00::1"), 0).Stdout)
	s.WaitServing()
	for flag, code := range map[string]int{"--patroni-version=new": 2, "--load-balancer=https://lb.example": 2, "--load-balancer=other.example": 78} {
		s.Want(s.RunElastic(nil, "client", "add", "patroni", "--prefix=/wrong/", "--out=patroni", flag), code, flag)
	}

	for _, c := range []struct {
		version, balancer, hosts string
		proxies                  bool
	}{
		{"", "", h.Addr + ":2379", true},
		{"4.0.7", "", h.Addr + ":2379", true},
		{"patroni 4.1.1", "", h.Addr + ":2379", false},
		{"4.1.1", "lb.example", "lb.example:2379", true},
		{"", "lb.example:443", "lb.example:443", true},
		{"", "fd00::1", "[fd00::1]:2379", true},
	} {
		got := s.AddClient(nil, "patroni", "--prefix=/service/", "--patroni-version="+c.version, "--load-balancer="+c.balancer).Patroni
		if !strings.Contains(got, `hosts: "`+c.hosts+`"`) || strings.Contains(got, "use_proxies") != c.proxies {
			t.Errorf("%+v:\n%s", c, got)
		}
	}

	s.Want(s.RunElastic(nil, "client", "add", "patroni2", "--prefix=site_lab", "--out=patroni2"), 0,
		"readwrite /site_lab/*", `namespace: "/site_lab/"`, "elastic-etcd client check ")
}

// TestEndpointsAfterRestoreWithAuth checks that an application follows a restore, but not a new cluster with the same
// secret and user name.
func TestEndpointsAfterRestoreWithAuth(t *testing.T) {
	util, err := etcds.Etcdutl()
	if err != nil {
		t.Fatal(err)
	}

	s := scenario.NewSecretCluster(t, 1, "3.6")
	s.Bootstrap()
	first, stranger, restored := s.Hosts[0], s.Lab.Host("3.6"), s.Lab.Host("3.6")
	app, dir := s.AddClient(first, "app", "--prefix=/app/"), t.TempDir()
	file := filepath.Join(t.TempDir(), "endpoints")
	follow := func(at *cluster.Host, code int, want *cluster.Host) {
		t.Helper()
		s.Want(s.Lab.Elastic("endpoints", "--write="+file, "--no-scheme", "--endpoints=https://"+at.Addr+":2379",
			"--cacert="+app.CACert, "--cert="+app.Cert, "--key="+app.Key, "--user=app", "--password-file="+app.PasswordFile), code)
		if got := s.ReadFile(file); got != want.Addr+":2379" {
			t.Fatalf("the file has %s, want %s", got, want.Addr)
		}
	}

	follow(first, 0, first)
	s.Want(s.RunElastic(first, "snapshot", "save", "--dir="+dir), 0)
	first.Kill()

	s.Hosts[0] = stranger
	s.Bootstrap()
	follow(stranger, 78, first) // auth is still off
	s.Want(s.RunElastic(stranger, "client", "add", "app", "--prefix=/app/", "--out=other"), 0)
	follow(stranger, 78, first)

	s.Hosts[0] = restored
	s.Want(s.RunElastic(restored, "restore", "--yes", "--etcdutl="+util, dir), 0)
	s.StartEtcd(restored, s.Want(s.RunElastic(restored, "-o=flags"), 0).Stdout)
	s.WaitServing()
	follow(restored, 0, restored)
}

// TestLostDataWithStaleList checks that a host without data finds its cluster although no other host in its list is a member.
func TestLostDataWithStaleList(t *testing.T) {
	s := scenario.NewSecretCluster(t, 1, "3.6")
	s.Bootstrap()
	first, second := s.Hosts[0], s.Lab.Host("3.6")
	history := "--history-dir=" + t.TempDir()
	join := func(h *cluster.Host) {
		t.Helper()
		s.StartEtcd(h, s.Want(s.RunElastic(h, "-o=flags", "--cluster-size=2", "--etcd-version="+h.Version, history), 0).Stdout)
		s.Want(s.RunElastic(h, "promote", "--cluster-size=2"), 0)
	}

	join(second)
	s.Want(s.RunElastic(first, "maintain", history, "--hashes=no"), 0)
	s.Want(s.RunElastic(first, "leave"), 0)
	first.Kill()
	first.Wipe()
	join(first)
	s.WaitServing()
}
