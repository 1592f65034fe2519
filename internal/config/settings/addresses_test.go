package settings

import (
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
)

func TestBareEndpoints(t *testing.T) {
	sources := SourceOptions{Endpoints: "10.0.0.1, fd00::1,[fd00::2],n3,n4:4001,http://n5:2379", ClientPort: 2479}
	with := func(scheme string) []string {
		return []string{scheme + "10.0.0.1:2479", scheme + "[fd00::1]:2479", scheme + "[fd00::2]:2479", scheme + "n3:2479", scheme + "n4:4001", "http://n5:2379"}
	}

	for name, c := range map[string]struct {
		o    Options
		want []string
	}{
		"no TLS":         {Options{OwnClientURLs: []string{"http://n1:2379"}}, with("http://")},
		"only peer TLS":  {Options{Peer: etcdapi.TLSFiles{CA: "ca.pem"}}, with("http://")},
		"a client CA":    {Options{Client: etcdapi.TLSFiles{CA: "ca.pem"}}, with("https://")},
		"etcd has https": {Options{OwnClientURLs: []string{"https://n1:2379"}}, with("https://")},
	} {
		c.o.Sources = sources
		if got := c.o.endpoints(); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestPeerCADefaultsToClientCA(t *testing.T) {
	o := Options{Client: etcdapi.TLSFiles{CA: "ca.pem", Cert: "root.pem", Key: "root.key"}, Peer: etcdapi.TLSFiles{Cert: "peer.pem", Key: "peer.key"}}
	if got, want := o.peerFiles(), (etcdapi.TLSFiles{CA: "ca.pem", Cert: "peer.pem", Key: "peer.key"}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
