package confload

import (
	"cmp"
	"os"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
)

// TestPeerURLsOfUnit: peer URLs that the unit sets are used, even if they are etcd's default.
func TestPeerURLsOfUnit(t *testing.T) {
	for value, want := range map[string]bool{"": false, "http://10.0.0.1:2380": true, settings.DefaultPeerURL: true} {
		unit := generator.Unit{Environment: map[string]string{"ETCD_INITIAL_ADVERTISE_PEER_URLS": value}}
		o, err := Options(t.Context(), settings.Options{PeerURLs: settings.DefaultPeerURL}, etcdunit.Of(unit))
		if err != nil || o.Given != (settings.Given{PeerURLs: want}) || o.PeerURLs != cmp.Or(value, settings.DefaultPeerURL) {
			t.Errorf("%q: %q, given %+v, %v", value, o.PeerURLs, o.Given, err)
		}
	}
}

// TestCurrentHostname: only the placeholder name that a host has before it gets its own is replaced.
func TestCurrentHostname(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"localhost": host, "localhost.localdomain": host, "n1": "n1", "n 1": "n 1", "": ""} {
		if got := currentHostname(name); got != want {
			t.Errorf("%q becomes %q, want %q", name, got, want)
		}
	}
}
