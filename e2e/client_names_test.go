package e2e

import (
	"testing"
)

// TestCertNames: a running member gets a load balancer's name without a restart.
func TestCertNames(t *testing.T) {
	s := newClientSite(t, 1, someWithAuth(t))
	s.found()
	h := s.hosts[0]
	app := s.add(nil, "app", "--prefix=/a/")
	config := s.tls(app.CACert, app.Cert, app.Key)
	config.ServerName = "lb.example"
	url := "https://" + h.Addr + ":2379/version"
	if _, err := s.request(config, "GET", url, "", ""); err == nil {
		t.Error("the certificate has the name from the start")
	}
	s.want(s.run(h, "maintain", "--cert-names=LB.example,192.0.2.1"), 0, "lb.example")
	if _, err := s.request(config, "GET", url, "", ""); err != nil {
		t.Error(err)
	}
}
