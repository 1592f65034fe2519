package confload

import (
	"cmp"
	"os"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/sys/address"
)

// TestPeerURLsOfUnit: peer URLs that the unit sets are used, even if they are etcd's default.
func TestPeerURLsOfUnit(t *testing.T) {
	for value, want := range map[string]bool{"": false, "http://10.0.0.1:2380": true, settings.DefaultPeerURL: true} {
		unit := generator.Unit{Environment: map[string]string{"ETCD_INITIAL_ADVERTISE_PEER_URLS": value}}
		o, err := Options(t.Context(), settings.Options{PeerURLs: settings.DefaultPeerURL}, etcdunit.Of(unit).Next())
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

func TestMemberKeepsItsHostnameWithoutPeerURLs(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}

	here := address.Host{Host: "192.0.2.1", Port: 2380}
	elsewhere := address.Host{Host: "192.0.2.2", Port: 2380}

	for name, c := range map[string]struct {
		inUnit string
		past   addressHistory
		want   string
	}{
		"an adopted member":      {host, addressHistory{name: host, entry: here}, host},
		"a new name in the unit": {"renamed", addressHistory{name: host, entry: here}, "renamed"},
		"a member from setup":    {host, addressHistory{name: here.MemberName(), entry: here}, here.MemberName()},
		"a clone":                {host, addressHistory{name: host, entry: elsewhere}, here.MemberName()},
		"no data":                {host, addressHistory{}, here.MemberName()},
	} {
		t.Run(name, func(t *testing.T) {
			f := facts{etcd: unitWith("NAME=" + c.inUnit).Etcd, past: c.past}

			if got := f.name(here); got != c.want {
				t.Errorf("name = %q, want %q", got, c.want)
			}
		})
	}
}
