package render

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestStatusWithStaleHosts(t *testing.T) {
	member := func(name, peer, client string) joiner.Member {
		return joiner.Member{Name: name, PeerURLs: []string{"https://" + peer}, ClientURLs: []string{"https://" + client}}
	}

	for want, c := range map[string]struct {
		stale   joiner.StaleHosts
		members []joiner.Member
	}{
		"elastic-etcd setup --hosts a.example.com,b.example.com": {
			joiner.StaleHosts{Size: 2, HasSecret: true},
			[]joiner.Member{member("b.example.com", "b.example.com:2380", "b:2379"), member("a.example.com", "a.example.com:2380", "a:2379"), {Learner: true, PeerURLs: []string{"https://c:2380"}}},
		},
		"--hosts '10.0.0.2,a;b=[fd00::1]:12380' --cluster-size 5 --client-port 12379": {
			joiner.StaleHosts{Size: 5},
			[]joiner.Member{member("a;b", "[fd00::1]:12380", "[fd00::1]:12379"), member("x,y", "10.0.0.2:2380", "10.0.0.2:12379")},
		},
	} {
		s := joiner.Status{Quorum: true, StaleHosts: &c.stale, Cluster: joiner.Cluster{Members: c.members}}
		if got := CurrentHostsLine(s); got != want {
			t.Errorf("CurrentHostsLine() = %q, want %q", got, want)
		}
		var doc strings.Builder
		var got struct {
			Stale struct{ Hosts, Setup string } `json:"stale_hosts"`
		}
		if err := StatusJSON(&doc, s, noon); err != nil || json.Unmarshal([]byte(doc.String()), &got) != nil {
			t.Fatalf("got %v\n%s", err, doc.String())
		}
		onNewHost := strings.Replace(want, "elastic-etcd setup ", setupWithSecret, 1)
		if got.Stale.Hosts == "" || !strings.Contains(want, got.Stale.Hosts) || (got.Stale.Setup == onNewHost) != c.stale.HasSecret {
			t.Errorf("got %+v, want %s", got.Stale, want)
		}
	}
}

func TestStaleHostsOfAHook(t *testing.T) {
	const flags = "--hosts n1=10.0.0.1,n2=10.0.0.2,n3=10.0.0.3,n4=10.0.0.4,n5=10.0.0.5"
	s := fiveMembers()
	s.StaleHosts = &joiner.StaleHosts{Size: 5, HasSecret: true, HasHook: true}

	if got := CurrentHostsLine(s); got != flags {
		t.Errorf("CurrentHostsLine() = %q, want %q", got, flags)
	}

	// Programs may run this on a new host, which has no hook.
	if got, want := *newStaleHostsJSON(s).Setup, "elastic-etcd setup --secret-file etcd.secret "+flags; got != want {
		t.Errorf("the key setup is %q, want %q", got, want)
	}
}
