package address

import (
	"context"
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

var names = dns{"me": "127.0.1.1", "a.example": "10.0.0.1 fd00::1", "b.example": "10.0.0.2", "all.example": "10.0.0.2 10.0.0.1 fd00::1", "more.example": "10.0.0.2 10.0.0.3"}

func listed(t *testing.T, m Machine, list string) []Host {
	t.Helper()
	return lookUp(t, m, names, list)
}

func lookUp(t *testing.T, m Machine, names dns, list string) []Host {
	t.Helper()
	if list == "" {
		return nil
	}
	hosts, err := ParseHosts(list)
	if err != nil {
		t.Fatal(err)
	}
	hosts, _ = Expand(m.Localize(Resolve(t.Context(), names, hosts)))
	return hosts
}

func TestHosts(t *testing.T) {
	for list, want := range map[string]string{
		"10.0.0.1, n2=10.0.0.2:12380 [fd00::3],": "10.0.0.1=x://10.0.0.1:2380 n2=x://10.0.0.2:12380 fd00::3=x://[fd00::3]:2380",
		"A.example.,b.example,unknown":           "a.example=x://a.example:2380 b.example=x://b.example:2380 unknown=x://unknown:2380",
		"all.example":                            "10.0.0.1=x://10.0.0.1:2380 10.0.0.2=x://10.0.0.2:2380",
		"b.example":                              "10.0.0.2=x://10.0.0.2:2380",
		"all.example,10.0.0.1,10.0.0.3":          "10.0.0.2=x://10.0.0.2:2380 10.0.0.1=x://10.0.0.1:2380 10.0.0.3=x://10.0.0.3:2380",
		"all.example,more.example":               "10.0.0.1=x://10.0.0.1:2380 10.0.0.2=x://10.0.0.2:2380 10.0.0.3=x://10.0.0.3:2380",
	} {
		var got []string
		for _, h := range listed(t, Machine{}, list) {
			got = append(got, h.MemberName()+"="+URL("x", h.Host, h.Port))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %s", list, got)
		}
	}

	for list, says := range map[string]string{
		"10.0.0.256": "neither", "10.0.1": "neither", "0.0.0.0": "neither", "a;b": "neither", "https://a:2380": "URL", "10.0.0.1,10.0.0.1": "repeats",
		"n=a,n=b": "repeats", "=a": "no name", "a:0": "no port", ",": "0 hosts",
		"10.0.0.1,10.0.0.2 # rack 1": "a comment", "10.0.0.1 #,10.0.0.2": "a comment", "a,b#old": "a comment",
	} {
		if _, err := ParseHosts(list); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", list, err)
		}
	}
}

func TestMayGrow(t *testing.T) {
	m := Machine{Name: "me"}
	for list, want := range map[string]bool{
		"b.example": true, "all.example": true, "a.example,b.example": true, "b.example,10.0.0.3": true, "me,all.example": true,
		"10.0.0.1,10.0.0.2": false, "a=a.example,b=b.example": false, "me": false, "me,a.example,unknown": false, "localhost": false,
	} {
		hosts, err := ParseHosts(list)
		if got := m.MayGrow(m.Localize(Resolve(t.Context(), names, hosts))); err != nil || got != want {
			t.Errorf("%s: %t, %v", list, got, err)
		}
	}
}
