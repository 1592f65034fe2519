package address

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"
)

type dns map[string]string

func (d dns) LookupNetIP(_ context.Context, _, host string) (all []netip.Addr, _ error) {
	for ip := range strings.FieldsSeq(d[host]) {
		all = append(all, netip.MustParseAddr(ip))
	}
	return all, nil
}

var names = dns{"me": "127.0.1.1", "a.example": "10.0.0.1 fd00::1", "b.example": "10.0.0.2", "all.example": "10.0.0.2 10.0.0.1 fd00::1"}

func listed(t *testing.T, list string) []Host {
	t.Helper()
	if list == "" {
		return nil
	}
	hosts, err := ParseHosts(list)
	if err != nil {
		t.Fatal(err)
	}
	hosts, _ = Expand(Resolve(t.Context(), names, hosts))
	return hosts
}

func TestHosts(t *testing.T) {
	for list, want := range map[string]string{
		"10.0.0.1, n2=10.0.0.2:12380 [fd00::3],": "10.0.0.1=x://10.0.0.1:2380 n2=x://10.0.0.2:12380 fd00::3=x://[fd00::3]:2380",
		"A.example.,b.example,unknown":           "a.example=x://a.example:2380 b.example=x://b.example:2380 unknown=x://unknown:2380",
		"all.example":                            "10.0.0.1=x://10.0.0.1:2380 10.0.0.2=x://10.0.0.2:2380",
		"b.example":                              "10.0.0.2=x://10.0.0.2:2380",
	} {
		var got []string
		for _, h := range listed(t, list) {
			got = append(got, h.MemberName()+"="+URL("x", h.Host, h.Port))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %s", list, got)
		}
	}
	for list, says := range map[string]string{
		"10.0.0.256": "neither", "10.0.1": "neither", "0.0.0.0": "neither", "a;b": "neither", "https://a:2380": "URL", "10.0.0.1,10.0.0.1": "repeats",
		"n=a,n=b": "repeats", "=a": "no name", "a:0": "no port", ",": "0 hosts",
	} {
		if _, err := ParseHosts(list); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", list, err)
		}
	}
}

func TestOwn(t *testing.T) {
	m := Machine{Source: func(to netip.Addr) (netip.Addr, bool) {
		if netip.MustParsePrefix("10.0.0.0/24").Contains(to) {
			return netip.MustParseAddr("10.0.0.4"), true
		}
		return netip.MustParseAddr("192.168.1.4"), !to.IsLoopback()
	}}
	for _, l := range [][2]string{{"lo", "127.0.0.1/8"}, {"eth0", "192.168.1.4/24"}, {"eth1", "10.0.0.4/24"}, {"eth1", "10.0.0.99/24"}, {"eth0", "fd00::4/64"}} {
		m.Locals = append(m.Locals, Local{l[0], netip.MustParsePrefix(l[1])})
	}
	for _, c := range []struct{ what, selector, hosts, before, want string }{
		{"listed", "", "10.0.0.1,192.168.1.4", "", "192.168.1.4"},
		{"by the route", "", "10.0.0.1,10.0.0.2", "", "10.0.0.4"},
		{"its own name is loopback", "", "me,b.example", "", "10.0.0.4"},
		{"an interface beats the route", "eth0", "10.0.0.1", "", "192.168.1.4"},
		{"a subnet with a floating address", "10.0.0.0/24", "10.0.0.1", "", "10.0.0.4"},
		{"an address", "fd00::4", "", "", "fd00::4"},
		{"loopback, for trials", "127.0.0.4", "127.0.0.1,127.0.0.2", "", "127.0.0.4"},
		{"two routes", "", "10.0.0.1,172.16.0.1", "", "may be 192.168.1.4 (eth0), 10.0.0.4 (eth1):"},
		{"two routes, and a past", "", "10.0.0.1,172.16.0.1", "10.0.0.4", "10.0.0.4"},
		{"a past that is over", "", "10.0.0.1", "10.0.0.7", "10.0.0.4"},
		{"no hosts", "", "", "", "ambiguous"},
		{"another host's address", "10.0.0.5", "", "", "it has 127.0.0.1 (lo), 192.168.1.4 (eth0)"},
		{"a typing error", "10.0.0.400", "", "", "is not an address"},
	} {
		m.Before, _ = netip.ParseAddr(c.before)
		got, err := m.Own(c.selector, listed(t, c.hosts))
		if err == nil && got.String() != c.want || err != nil && (!strings.Contains(err.Error(), c.want) || !strings.ContainsAny(c.want, " g")) {
			t.Errorf("%s: %s, %v", c.what, got, err)
		}
	}
	for _, selector := range []string{"", "0.0.0.0/0"} {
		if _, err := (Machine{Locals: m.Locals[:1]}).Own(selector, nil); !errors.Is(err, ErrNone) {
			t.Errorf("before DHCP, %q: %v", selector, err)
		}
	}
	if _, err := m.Own("", listed(t, "unknown,unknown2")); !errors.Is(err, ErrNone) {
		t.Errorf("before DNS: %v", err)
	}
}
