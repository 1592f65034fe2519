package render

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/joiner"
)

// fiveMembers is led by n5, is seen from n4, and has lost n2.
func fiveMembers() joiner.Status {
	s := joiner.Status{Quorum: true, Self: 4, Cluster: joiner.Cluster{ID: 0xc0ffee, Leader: 5}}
	for n := range joiner.ID(5) {
		url := fmt.Sprintf("https://10.0.0.%d:", n+1)
		m := joiner.Member{ID: n + 1, Name: fmt.Sprint("n", uint64(n+1)), PeerURLs: []string{url + "2380"}, ClientURLs: []string{url + "2379"}}
		if m.ID != 2 {
			m.Health = joiner.Health{Reached: url + "2379", QuorumConfirmed: true, Following: true}
		}
		s.Cluster.Members = append(s.Cluster.Members, m)
	}
	return s
}

func TestResize(t *testing.T) {
	notes := map[joiner.ID]hostinfo.Info{1: {Size: 3}, 3: {Size: 7}, 4: {}, 5: {Size: 5}}
	for size, want := range map[int][]string{
		7: {"has the size 7, with 5 members", "c0ffee",
			"n1  uses this size, which overrides the 3 in its own configuration",
			"n2  may still use its own configuration", "n3  uses this size\n", "n4  uses this size\n",
			"room for 2 more", "setup --secret-file etcd.secret --hosts n1=10.0.0.1,n2=10.0.0.2,n3=10.0.0.3,n4=10.0.0.4,n5=10.0.0.5 --cluster-size 7\n", "warnings: []"},
		2: {"Remove 3", "is down:\n     elastic-etcd evict 2\n2. On n3:\n     elastic-etcd leave\n3. On n1:",
			"use 1 or 3"},
		1: {"On n4:\n     elastic-etcd leave\nwarnings", "survives no failure"},
		9: {"at most 7"},
		0: {"has no cluster-wide size", "n1  uses the size in its own configuration, which is 3",
			"size is less than 5 cannot rejoin"},
	} {
		r := NewResize(fiveMembers(), notes, size, joiner.Policy{})
		got := fmt.Sprint(output.TextOf(r), "warnings: ", r.Warnings)
		for _, text := range want {
			if !strings.Contains(got, text) {
				t.Errorf("size %d lacks %q:\n%s", size, text, got)
			}
		}
	}
}

func TestResizeGivesANewHostAccess(t *testing.T) {
	for name, c := range map[string]struct {
		files etcdapi.TLSFiles
		login etcdapi.Credentials
		want  string
	}{
		"http":            {},
		"an own CA":       {files: etcdapi.TLSFiles{CA: "/our ca", Cert: "/c", Key: "/k"}, want: " --cacert '/our ca' --cert /c --key /k"},
		"a password file": {login: etcdapi.Credentials{User: "root", Password: "hidden", File: "/p"}, want: " --user root --password-file /p"},
		"a bare password": {login: etcdapi.Credentials{User: "root", Password: "hidden"}, want: " --user root --password-file FILE"},
	} {
		t.Run(name, func(t *testing.T) {
			r := NewResize(fiveMembers(), nil, 7, joiner.Policy{})
			r.ForSigningSecret(fiveMembers(), 7, c.files, c.login)

			if want := "--cluster-size 7" + c.want; !strings.HasSuffix(*r.Setup, want) {
				t.Errorf("command = %q, want it to end with %q", *r.Setup, want)
			}
		})
	}
}

func TestResizeOffersTheHookToANewHost(t *testing.T) {
	for _, hasHook := range []bool{false, true} {
		text := NewResize(fiveMembers(), nil, 7, joiner.Policy{HasHook: hasHook}).roomText()
		if got := strings.Contains(text, "the same hook"); got != hasHook {
			t.Errorf("%q offers the hook: %t, want %t", text, got, hasHook)
		}
	}
}

func TestSizeLine(t *testing.T) {
	s := fiveMembers()
	if sizeLine(s) != "" || newSizeJSON(s) != nil {
		t.Errorf("without a size: %q", sizeLine(s))
	}
	s.Cluster.Size, s.FileSizes = 3, map[joiner.ID]int{1: 3, 2: 5, 3: 0, 9: 5}
	if got := sizeLine(s); got != `the size is 3, set by elastic-etcd resize, so 2 should leave; it overrides the size configured on "n2" (5)` {
		t.Error(got)
	}
}
