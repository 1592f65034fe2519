package address

import (
	"strings"
	"testing"
)

func TestHostNames(t *testing.T) {
	for _, c := range []struct{ name, hosts, resolver, want string }{
		{"db1", "", "", "db1"},
		{"DB1.Example.com.", "", "search other.example", "db1 db1.example.com"},
		{"db1", "# 10.0.0.9 db1.old db1\n127.0.1.1 db1.example.com db1\n", "search other.example", "db1 db1.example.com"},
		{"db1", "127.0.0.1 localhost.localdomain localhost db1\n", "search a.example b.example\n", "db1 db1.a.example"},
		{"db1", "", "search .\n", "db1"},
		{"localhost", "", "search a.example", ""},
		{"localhost.localdomain", "", "", ""},
		{"(none)", "", "", ""},
		{"müller", "", "", ""},
		{"10.0.0.1", "", "", ""},
		{"", "", "search a.example", ""},
	} {
		if got := strings.Join(hostNames(c.name, c.hosts, c.resolver), " "); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
