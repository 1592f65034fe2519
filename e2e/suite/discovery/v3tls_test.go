package discovery

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestSourcesV3Secure uses a registry that requires certificates and a user.
// elastic-etcd accepts etcd's own flags for them.
func TestSourcesV3Secure(t *testing.T) {
	s := newSourced(t)
	s.Lab.Secure()
	registry := s.Lab.Host("3.6")
	s.Lab.Found(registry)
	registry.Put("/_etcd/registry/secret/_config/size", "2")
	registry.EnableAuth()
	certs := s.Lab.ClientCerts()
	s.source = []string{"-cacert=" + certs.CA, "-cert=" + certs.Cert, "-key=" + certs.Key}
	token := []string{"--discovery-token=secret", "--discovery-endpoints=" + registry.ClientURL()}
	files := append(token, "--discovery-cacert="+certs.CA, "--discovery-cert="+certs.Cert, "--discovery-key="+certs.Key)
	hosts := s.Lab.Hosts(2, etcds.Newest())
	for says, flags := range map[string][]string{
		"unknown authority":     append(token, "-discovery-user=root", "-discovery-password="+cluster.Root.Password),
		"certificate required":  append(token, "-discovery-cacert="+certs.CA),
		"permission denied":     files, // as the user in the certificate
		"authentication failed": append(files, "-discovery-user=root:wrong"),
		"ends with a blank":     append(files, "-discovery-user=root", "-discovery-password-file="+scenario.PasswordFile(t, cluster.User{Name: "root", Password: cluster.Root.Password + " "})),
		"etcd refuses":          append(files, "-discovery-user="+cluster.Reader.Name, "-discovery-password-file="+scenario.PasswordFile(t, cluster.Reader)),
	} {
		r := s.ask(hosts[0], append([]string{"-timeout=5s"}, flags...)...).Wait()
		s.Want(r, 78, "discovery-refused")
		if !strings.Contains(r.Stderr, says) || !strings.Contains(r.Stderr, `discovery token "sec..." at`) {
			t.Errorf("want %q: %s", says, r)
		}
		s.WantNoPassword(r)
	}

	run := s.ask(hosts[0], append(files, "-discovery-user="+cluster.Root.Name, "-discovery-password-file="+scenario.PasswordFile(t, cluster.Root))...)
	hosts[1].Start(append(hosts[1].IdentityFlags(), append(files, "--discovery-user="+cluster.Root.Name, "--discovery-password="+cluster.Root.Password)...)...) // plain etcd
	r := run.Wait()
	s.Want(r, 0, scenario.BootstrapReasons)
	s.WantNoPassword(r)
	hosts[0].StartWith(r.Stdout)
	s.Lab.WaitHealthy(2, hosts...)
}
