package clientcheck

import (
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

func TestVerifyServer(t *testing.T) {
	key, err := secret.NewKey()
	must(t, err)
	issue := func(by *x509.Certificate, name string, alternatives ...string) *x509.Certificate {
		template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, DNSNames: alternatives, NotAfter: time.Now().Add(time.Hour), IsCA: true, BasicConstraintsValid: true}
		der, err := x509.CreateCertificate(rand.Reader, template, cmp.Or(by, template), &key.PublicKey, key)
		must(t, err)
		cert, err := x509.ParseCertificate(der)
		must(t, err)
		return cert
	}

	root := issue(nil, "root")
	issuing := issue(root, "issuing")

	type certs = []*x509.Certificate
	const rejected Cause = "rejected"
	for setting, want := range map[string][2]bool{ // whether a certificate without a name and one with only a common name pass
		"verify=false": {true, true}, "verify_hostname=false": {true, true}, "verify_hostname=true": {false, true},
		"hostname_checks_common_name=true": {false, true}, "hostname_checks_common_name=false": {false, false},
	} {
		key, value, _ := strings.Cut(setting, "=")
		for version, want := range map[string][2]bool{"5.0.0": want, "": want, "4.1.6": {false, true}} {
			c := config{}
			c.mergeVariables(Options{Env: environ.Vars{variableOf("etcd3."+key) + "=" + value}})
			c.dropUnknown(version)
			p := &probe{target: &target{config: c, section: "etcd3"}, id: identity{cas: certs{root}}}
			for i, name := range []string{"b", "a"} {
				if _, err := p.verifyServer("a", certs{issue(root, name)}); (err == nil) != want[i] {
					t.Errorf("Patroni %q with %s, and the common name %s: %v", version, setting, name, err)
				}
			}
		}
	}

	for name, c := range map[string]struct {
		cas  certs
		leaf *x509.Certificate
		want Cause
	}{
		"both CAs":                 {certs{issuing, root}, issue(issuing, "etcd", "a"), ""},
		"only the issuing CA":      {certs{issuing}, issue(issuing, "etcd", "a"), wrongCA},
		"only the root":            {certs{root}, issue(issuing, "etcd", "a"), rejected},
		"only a common name":       {certs{root}, issue(root, "a"), certName},
		"another common name":      {certs{root}, issue(root, "b"), rejected},
		"another alternative name": {certs{root}, issue(root, "a", "b"), rejected},
	} {
		p := &probe{target: &target{}, id: identity{cas: c.cas}}
		risk, err := p.verifyServer("a", certs{c.leaf})
		got := cmp.Or(risk, &Finding{}).Cause
		if err != nil {
			got = rejected
		}
		if got != c.want {
			t.Errorf("%s: result = %q, want %q", name, got, c.want)
		}
	}
}

func TestRotatedSecret(t *testing.T) {
	old, oldErr := secret.New().CA()
	current, currentErr := secret.New().CA()
	key, keyErr := secret.NewKey()
	must(t, cmp.Or(oldErr, currentErr, keyErr))
	client, clientErr := old.Issue(secret.Client("db"), &key.PublicKey, time.Now(), time.Hour)
	member, memberErr := current.Issue(secret.Member("127.0.0.1"), &key.PublicKey, time.Now(), time.Hour)
	keyPEM, keyErr := secret.KeyPEM(key)
	must(t, cmp.Or(clientErr, memberErr, keyErr))

	server := httptest.NewUnstartedServer(nil)
	server.TLS = &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{member.Raw}, PrivateKey: key}},
		ClientAuth:   tls.RequireAndVerifyClientCert, ClientCAs: secret.CAs{current}.Pool(),
	}
	server.StartTLS()
	defer server.Close()

	for name, cas := range map[string]secret.CAs{"never renewed": {old}, "renewed once": {old, current}} {
		dir := t.TempDir()
		must(t, os.WriteFile(dir+"/ca.pem", cas.PEM(), 0o600))
		must(t, os.WriteFile(dir+"/client.pem", secret.CertificatePEM(client), 0o600))
		must(t, os.WriteFile(dir+"/client-key.pem", keyPEM, 0o600))
		file := write(t, fmt.Sprintf("etcd3: {url: '%s', cacert: %s/ca.pem, cert: %[2]s/client.pem, key: %[2]s/client-key.pem}", server.URL, dir))

		want := "elastic-etcd client renew db --out " + dir
		if _, out := check(t, Options{Path: file}); !strings.Contains(out, want) {
			t.Errorf("%s: the output lacks %q:\n%s", name, want, out)
		}
	}
}
