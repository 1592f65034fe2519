package security

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// TestCertNames checks that a load balancer's name can be added to the certificate of a running member without a
// restart.
func TestCertNames(t *testing.T) {
	s := scenario.NewSecretCluster(t, 1, scenario.VersionWithAuth(t))
	s.Bootstrap()
	h := s.Hosts[0]
	app := s.AddClient(nil, "app", "--prefix=/a/")
	config := s.TLSConfig(app.CACert, app.Cert, app.Key)
	config.ServerName = "lb.example"
	url := "https://" + h.Addr + ":2379/version"
	if _, err := request(s, config, "GET", url, "", ""); err == nil {
		t.Error("the certificate has the name from the start")
	}

	s.Want(s.RunElastic(h, "maintain", "--cert-names=LB.example,192.0.2.1"), 0, "lb.example")
	if _, err := request(s, config, "GET", url, "", ""); err != nil {
		t.Error(err)
	}
}
