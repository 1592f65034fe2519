package startcheck

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestSettingsBesideSecret(t *testing.T) {
	const rsa, only12 = "ETCD_CIPHER_SUITES=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", " ETCD_TLS_MAX_VERSION=TLS1.2"
	certs := membercerts.Dir("/tls")
	derived := []joiner.Setting{
		{Flag: "listen-client-urls", Value: "https://127.0.0.1:2379"}, {Flag: "listen-peer-urls", Value: "https://127.0.0.1:2380"},
		{Flag: "cert-file", Value: certs.Path(membercerts.MemberFile)}, {Flag: "peer-cert-file", Value: certs.Path(membercerts.MemberFile)},
		{Flag: "trusted-ca-file", Value: certs.Path(membercerts.CAFile)}, {Flag: peerCN, Value: "etcd-member"},
	}
	for _, c := range []struct{ release, settings, want string }{
		{"3.6.16", "", ""},
		{"3.6.16", rsa + only12, "fails: cipher-suites"},
		{"3.6.16", rsa + ",TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256" + only12, ""},
		{"3.6.16", rsa + only12 + " ETCD_CERT_FILE=own.pem ETCD_PEER_CERT_FILE=own.pem", "warns: cipher-suites"},
		{"3.6.16", rsa, "warns: cipher-suites"},
		{"3.4.34", rsa, "warns: cipher-suites"},
		{"3.4.23", rsa, "fails: cipher-suites"},
		{"3.6.16", "ETCD_PEER_CERT_ALLOWED_CN=other", "fails: " + peerCN},
		{"3.6.16", "ETCD_PEER_CERT_ALLOWED_CN=other,etcd-member", ""},
		{"3.4.34", "ETCD_PEER_CERT_ALLOWED_CN=other,etcd-member", "fails: " + peerCN},
		{"3.6.16", "ETCD_PEER_CERT_ALLOWED_HOSTNAME=n1", "fails: " + peerHost},
		{"3.6.16", "ETCD_CLIENT_CERT_ALLOWED_HOSTNAME=n1", "fails: " + clientHost},
		{"3.6.16", "ETCD_CLIENT_CERT_AUTH=false", "warns: client-cert-auth"},
		{"3.6.16", "ETCD_ENABLE_GRPC_GATEWAY=false", "warns: enable-grpc-gateway"},
		{"3.4.34", "peer-transport-security: {allowed-cn: other}", "warns: " + peerCN},
		{"3.4.34", "name: n1", ""},
		{"", "name: n1", "warns: " + peerCN},
	} {
		conf := etcdconf.OfEnviron(strings.Fields(c.settings))
		if strings.Contains(c.settings, ": ") {
			file := filepath.Join(t.TempDir(), "etcd.yml")
			if err := os.WriteFile(file, []byte(c.settings), 0o600); err != nil {
				t.Fatal(err)
			}
			conf = etcdconf.OfFile(file)
		}
		conf, _ = conf.With(derived)
		found := check{Etcd: Of(generator.Unit{}, conf)}
		found.Certs = certs
		found.release, _ = joiner.ParseRelease(c.release)
		found.warnIgnoredNames()
		found.secretCompatibility()
		got := ""
		for _, p := range found.problems {
			got += map[bool]string{true: "warns: ", false: "fails: "}[p.Uncertain] + p.Flag
		}
		if got != c.want {
			t.Errorf("etcd %q with %s: got %q, want %q", c.release, c.settings, got, c.want)
		}
	}
}

func TestOwnFilesAtDerivedListener(t *testing.T) {
	u := generator.Unit{Command: []string{"/usr/bin/etcd", "--cert-file=/missing/cert.pem", "--key-file=/missing/key.pem"}}
	for listener, want := range map[string]int{"https://10.0.0.1:2379": 2, "http://10.0.0.1:2379": 0} {
		conf, _ := etcdconf.OfUnit(u, "").With([]joiner.Setting{{Flag: "listen-client-urls", Value: listener}})
		found := check{Etcd: Of(u, conf)}
		found.tls()
		if len(found.problems) != want {
			t.Errorf("at %s: %v", listener, found.problems)
		}
	}
}

func TestQuota(t *testing.T) {
	for command, want := range map[string]joiner.Quota{
		"":                                      {Bytes: 2 << 30, Assumed: true}, // a script
		"/usr/bin/etcd":                         {Bytes: 2 << 30},
		"/usr/bin/etcd --quota-backend-bytes=0": {Bytes: 2 << 30},
		"/usr/bin/etcd --quota-backend-bytes 800": {Bytes: 800},
		"/usr/bin/etcd --quota-backend-bytes=-1":  {},
		"/usr/bin/etcd --quota-backend-bytes -1":  {},
	} {
		u := generator.Unit{Command: strings.Fields(command)}
		if got := Of(u, etcdconf.OfUnit(u, "")).Quota(); got != want {
			t.Errorf("%q: got %+v, want %+v", command, got, want)
		}
	}
}
