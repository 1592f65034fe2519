package setup

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestListWarnings(t *testing.T) {
	const own, other = "https://10.0.0.1:2380", "https://10.0.0.2:2380"
	for _, c := range []struct {
		hosts  string
		size   int
		listed string
		founds bool
		want   string
	}{
		{"10.0.0.1", 1, own, true, ""},
		{"10.0.0.1,10.0.0.2", 2, own, true, "stops if either"},
		{"10.0.0.1 10.0.0.2 10.0.0.3", 3, own, true, ""},
		{"10.0.0.1", 4, own, false, "use 3 or 5 hosts"},
		{"10.0.0.1", 6, own, false, "use 5 or 7 hosts"},
		{"etcd.example.com", 0, own, false, ""},
		{"db1 db2 db3", 3, own, true, ""},
		{"db1,10.0.0.2,db3", 3, own, true, ""},
		{"10.0.0.1 db2 10.0.0.3", 3, own, true, ""},
		{"10.0.0.1 db1\n10.0.0.2 db2\n10.0.0.3 db3\n", 6, own, true, "--hosts 10.0.0.1,10.0.0.2,10.0.0.3"},
		{"10.0.0.1\tdb1.example.com db1\n10.0.0.2\tdb2.example.com db2", 6, own, true, "--hosts 10.0.0.1,10.0.0.2"},
		{"db1 10.0.0.1,db2 10.0.0.2", 4, own, true, "--hosts 10.0.0.1,10.0.0.2"},
		{"10.0.0.2", 1, other, true, "is not in the list"},
		{"10.0.0.2", 1, other, false, ""},
	} {
		got := strings.Join(listWarnings(c.hosts, []string{c.listed}, joiner.Policy{Size: c.size, PeerURLs: []string{own}}, c.founds), "\n")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestBootstrapDiffers(t *testing.T) {
	d := joiner.Disk{MemberID: 1, Record: &joiner.Record{Token: "one"}, Members: []joiner.Member{{ID: 1, PeerURLs: []string{"a"}}, {ID: 2, PeerURLs: []string{"b"}}}}
	for _, c := range []struct {
		token, listed, own string
		want               bool
	}{
		{"", "a b", "a", false},
		{"", "b a", "a", false},
		{"", "", "a", false},
		{"", "a c", "a", true},
		{"", "a b c", "a", true},
		{"", "a b", "b", true},
		{"one", "", "b", false},
		{"two", "", "a", true},
	} {
		if got := bootstrapDiffers(d, c.token, strings.Fields(c.listed), []string{c.own}); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
