package confload

import (
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/joiner"
)

func ip(text string) netip.Addr {
	addr, _ := netip.ParseAddr(text)
	return addr
}

// memberAt returns the facts of a start on a host with these subnets and a docker0. Its data lists one member at the
// address host, and another at 10.0.0.2.
func memberAt(host string, subnets ...string) facts {
	f := facts{purpose: Start, past: addressHistory{
		entry:  parseURLs([]string{"https://" + host + ":2380"})[0],
		others: []joiner.Member{{PeerURLs: []string{"https://10.0.0.2:2380"}}},
	}}
	f.past.resolved, f.past.peers = f.past.entry, peersOf(f.past.others)
	locals := []address.Local{{Interface: "docker0", Prefix: netip.MustParsePrefix("172.17.0.1/16")}}
	for i, subnet := range subnets {
		locals = append(locals, address.Local{Interface: "eth" + strings.Repeat("1", i), Prefix: netip.MustParsePrefix(subnet)})
	}

	f.machine = address.Machine{Locals: locals, Source: func(to netip.Addr) (netip.Addr, bool) {
		for _, l := range locals {
			if l.Prefix.Contains(to) {
				return l.Prefix.Addr(), true
			}
		}
		return netip.Addr{}, false
	}}

	return f
}

// TestMoveAndReturn starts a member several times. Each start gets the record of the previous one.
func TestMoveAndReturn(t *testing.T) {
	const old, other = "10.0.0.1", "10.0.0.7"
	var record statedir.Move
	for _, c := range []struct {
		what, inData string
		has          []string
		want         string // "" for none
		missing      bool
		returnsTo    string // while etcd runs, and the host has both addresses
	}{
		{"as ever", old, []string{old + "/24", "192.168.1.1/24"}, old, false, ""},
		{"before DHCP", old, []string{"192.168.1.1/24"}, "", true, ""},
		{"a new lease", old, []string{other + "/24"}, other, true, old},
		{"after promote", other, []string{other + "/24"}, other, false, old},
		{"the old address is back", other, []string{other + "/24", old + "/24"}, old, false, ""},
		{"after promote again", old, []string{other + "/24", old + "/24"}, old, false, ""},
	} {
		f := memberAt(c.inData, c.has...)
		f.past.move = record
		p := f.chooseAddress()
		if p.address != ip(c.want) || p.formerMissing != c.missing || (p.err == nil) != p.address.IsValid() {
			t.Fatalf("%s: %+v", c.what, p)
		}
		if p.err != nil {
			continue
		}
		record = f.moveRecord(p)
		running := memberAt(c.inData, other+"/24", old+"/24")
		running.purpose, running.past.move = Member, record
		if got := running.chooseAddress().address; got != p.address || running.addressToReturnTo() != ip(c.returnsTo) {
			t.Fatalf("%s: commands take %s, and it returns to %s", c.what, got, running.addressToReturnTo())
		}
	}

	if record != (statedir.Move{}) {
		t.Errorf("the record stays: %+v", record)
	}
}

// TestNeverMissing: a member's address is not missing if the others know it behind NAT, or by a name that does not resolve
// while DNS is down.
func TestNeverMissing(t *testing.T) {
	named, behindNAT := memberAt("db1", "192.168.1.1/24", "10.0.0.1/24"), memberAt("203.0.113.1", "10.0.0.1/24")
	behindNAT.explicitHosts = []address.Host{behindNAT.past.entry}
	for want, f := range map[string]facts{"db1": named, "203.0.113.1": behindNAT} {
		f.past.inCertificate = ip("10.0.0.1")
		if p := f.chooseAddress(); p.address != f.past.inCertificate || p.formerMissing || f.entry(p.address).Host != want {
			t.Errorf("%s: %+v as %+v", want, p, f.entry(p.address))
		}
	}
}

// TestListedByNameLater: a host joined by its address, and a later list has its DNS name.
func TestListedByNameLater(t *testing.T) {
	for has, want := range map[string]string{"10.0.0.4": "10.0.0.4", "10.0.0.9": "db4"} {
		f := memberAt("10.0.0.4", has+"/24")
		f.knownHosts = []address.Host{{Host: "db4", Port: address.PeerPort, Addrs: []netip.Addr{ip(has)}}}
		if got := f.entry(ip(has)); got.Host != want || got.MemberName() != "db4" {
			t.Errorf("with the address %s, the entry is %+v, want db4 at %s", has, got, want)
		}
		c := completed{facts: f, self: identity{addressChoice: addressChoice{address: ip(has)}}}
		if names := c.certNames(nil); !slices.Contains(names, "db4") {
			t.Errorf("with the address %s, the certificate is for %q", has, names)
		}
	}
}

// TestStaysWhileDNSIsDown: a member does not move to a second interface while it cannot resolve the other members.
func TestStaysWhileDNSIsDown(t *testing.T) {
	f := memberAt("10.0.0.1", "192.168.1.1/24")
	f.past.peers = parseURLs([]string{"https://db2:2380"})
	if p := f.chooseAddress(); p.address.IsValid() || !p.formerMissing || p.err == nil {
		t.Errorf("%+v", p)
	}
}

func TestQuorumAnswers(t *testing.T) {
	member := func(up, learner bool) joiner.Member {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		if !up { // the port stays reserved, and nothing listens on it at another address
			return joiner.Member{PeerURLs: []string{"http://" + strings.Replace(l.Addr().String(), "127.0.0.1", "127.0.0.2", 1)}}
		}
		return joiner.Member{PeerURLs: []string{"http://" + l.Addr().String()}, Learner: learner}
	}

	up, down, learner := member(true, false), member(false, false), member(true, true)
	for name, c := range map[string]struct {
		others []joiner.Member
		want   bool
	}{
		"alone": {nil, false}, "one of two": {[]joiner.Member{up}, false}, "two of three": {[]joiner.Member{up, up}, true},
		"one of three": {[]joiner.Member{up, down, learner}, false}, "three of five": {[]joiner.Member{up, up, up, down}, true},
	} {
		if got := quorumAnswers(t.Context(), ip("127.0.0.1"), c.others); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
