package confload

import (
	"crypto/tls"
	"net"
	"reflect"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
)

// TestDialer: etcd's settings take precedence over the flags, and -cert is not assumed to be a peer certificate.
func TestDialer(t *testing.T) {
	type env = map[string]string
	type want = etcdapi.PeerDialer
	files := func(name string) etcdapi.TLSFiles { return etcdapi.TLSFiles{Cert: name + ".pem", Key: name + ".key"} }
	for name, c := range map[string]struct {
		etcd  env
		flags settings.Options
		want  want
	}{
		"only -cert":          {nil, settings.Options{Client: files("/root")}, want{}},
		"only the flags":      {nil, settings.Options{Peer: files("/flag")}, want{TLSFiles: files("/flag")}},
		"-peer-auto-tls":      {nil, settings.Options{PeerAutoTLS: true}, want{AutoTLS: true}},
		"etcd's own auto TLS": {env{"ETCD_PEER_AUTO_TLS": "true"}, settings.Options{}, want{AutoTLS: true}},
		"a certificate beats auto TLS and the flags": {
			env{"ETCD_PEER_AUTO_TLS": "true", "ETCD_PEER_CERT_FILE": "/peer.pem", "ETCD_PEER_KEY_FILE": "/peer.key", "ETCD_PEER_CERT_ALLOWED_CN": "etcd"},
			settings.Options{Peer: files("/flag")}, want{TLSFiles: files("/peer"), AllowedCNs: []string{"etcd"}},
		},
		"a certificate for dialing": {
			env{"ETCD_PEER_CERT_FILE": "/peer.pem", "ETCD_PEER_KEY_FILE": "/peer.key", "ETCD_PEER_CLIENT_CERT_FILE": "/dial.pem", "ETCD_PEER_CLIENT_KEY_FILE": "/dial.key"},
			settings.Options{}, want{TLSFiles: files("/dial"), ServerCert: "/peer.pem", ServerKey: "/peer.key"},
		},
		"source address": {
			env{"ETCD_FEATURE_GATES": "LeaseCheckpoint=true,SetMemberLocalAddr=true"},
			settings.Options{}, want{From: net.ParseIP("10.0.0.1")},
		},
	} {
		etcd := etcdconf.OfUnit(generator.Unit{Environment: c.etcd}, "")
		if got := *dialer(etcd, c.flags, []string{"https://10.0.0.1:2380"}); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestOfferAs(t *testing.T) {
	offer := func(command []string, env map[string]string) (d etcdapi.PeerDialer) {
		useEtcdCiphers(&d, etcdconf.OfUnit(generator.Unit{Command: command, Environment: env}, ""))
		return d
	}

	const rsa = tls.TLS_RSA_WITH_AES_256_GCM_SHA384
	etcd := []string{"/usr/bin/etcd"}
	set := offer(etcd, map[string]string{"ETCD_TLS_MAX_VERSION": "TLS1.2", "ETCD_CIPHER_SUITES": tls.CipherSuiteName(rsa)})
	if set.MaxVersion != tls.VersionTLS12 || !slices.Equal(set.CipherSuites, []uint16{rsa}) {
		t.Errorf("with etcd's settings: %+v", set)
	}

	if unset := offer(etcd, nil); unset.CipherSuites != nil {
		t.Errorf("where etcd has the defaults: %+v", unset)
	}

	if unknown := offer(nil, nil); !slices.Contains(unknown.CipherSuites, rsa) {
		t.Errorf("where etcd's settings are unknown: %+v", unknown)
	}
}
