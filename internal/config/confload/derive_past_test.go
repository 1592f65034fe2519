package confload

import (
	"net/netip"
	"testing"

	"github.com/sttts/elastic-etcd/internal/sys/address"
)

func TestNameAndPlaceOfAHostThatNoListNames(t *testing.T) {
	own, other := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	at := func(host string, port int, addrs ...netip.Addr) address.Host {
		return address.Host{Host: host, Port: port, Addrs: addrs}
	}

	first := addressHistory{name: "first", entry: at("192.0.2.1", 12380, own)}
	byName := addressHistory{name: "first", entry: at("a.test", 12380), resolved: at("a.test", 12380, own)}
	moved := addressHistory{name: "first", entry: at("192.0.2.9", 12380, netip.MustParseAddr("192.0.2.9"))}
	packaged := addressHistory{name: "default", entry: at("localhost", 7001)}
	records := []address.Host{at("db2.test", 2380, other), at("db1.test", 12380, own)}
	shared := []address.Host{at("all.test", 2380, own, other)}

	for name, c := range map[string]struct {
		facts  facts
		inUnit string
		want   string
	}{
		"a member":                   {facts: facts{past: first}, want: "first=https://192.0.2.1:12380"},
		"a member with a DNS name":   {facts: facts{past: byName}, want: "first=https://a.test:12380"},
		"a list of other hosts":      {facts: facts{past: first, knownHosts: records[:1]}, want: "first=https://192.0.2.1:12380"},
		"a new name in the unit":     {facts: facts{past: first}, inUnit: "renamed", want: "renamed=https://192.0.2.1:12380"},
		"a member that has moved":    {facts: facts{past: moved}, want: "192.0.2.1-12380=https://192.0.2.1:12380"},
		"the data of a package":      {facts: facts{past: packaged}, want: "192.0.2.1=https://192.0.2.1:2380"},
		"a new host with a record":   {facts: facts{srvHosts: records}, want: "db1.test=https://db1.test:12380"},
		"a package and a record":     {facts: facts{past: packaged, srvHosts: records}, want: "db1.test=https://db1.test:12380"},
		"a name and a record":        {facts: facts{srvHosts: records}, inUnit: "n1", want: "n1=https://db1.test:12380"},
		"a member with a record":     {facts: facts{past: first, srvHosts: records}, want: "first=https://192.0.2.1:12380"},
		"a record for several hosts": {facts: facts{srvHosts: shared}, want: "192.0.2.1=https://192.0.2.1:2380"},
	} {
		t.Run(name, func(t *testing.T) {
			f := c.facts
			f.etcd = unitWith("NAME=" + c.inUnit).Etcd
			entry := f.entry(own)
			if got := f.name(entry) + "=" + address.URL("https", entry.Host, entry.Port); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}
