package setup

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestObstacles: each cause has its own advice. A port that refuses connections yields no joiner.Sighting.
func TestObstacles(t *testing.T) {
	const cluster, peer, client = 7, "https://b:2380", "https://b:2379"
	others := []joiner.Member{{PeerURLs: []string{peer}, ClientURLs: []string{client}}}
	hangs := joiner.Sighting{URL: client, Error: "timeout"} // like the client port of an etcd without a quorum
	dropped := func(url string) joiner.Sighting { return joiner.Sighting{URL: url, Error: "timeout", Unreached: true} }
	for name, c := range map[string]struct {
		seen []joiner.Sighting
		want string
	}{
		"no etcd":             {nil, "At b, nothing listens at port 2380 yet: run setup with --new on every initial member"},
		"rejected":            {[]joiner.Sighting{hangs}, "port 2380 is closed"},
		"dropped":             {[]joiner.Sighting{dropped(peer), hangs}, "port 2380 is closed"},
		"dropped and no etcd": {[]joiner.Sighting{dropped(peer)}, "port 2380 is closed"},
		"no host":             {[]joiner.Sighting{dropped(peer), dropped(client)}, "check that the address in --hosts is right"},
		"another secret":      {[]joiner.Sighting{{URL: peer, Error: "x509", Denied: joiner.TLSFailed}}, "if the secrets differ"},
		"another list":        {[]joiner.Sighting{{URL: peer, Cluster: 8, Members: others}}, "another cluster, whose members are https://b:2380"},
		"another server":      {[]joiner.Sighting{{URL: peer, Error: "EOF"}}, "does not answer as etcd does (EOF)"},
		"a founder":           {[]joiner.Sighting{{URL: peer, Cluster: cluster}, hangs}, ""},
	} {
		if got := obstacles(cluster, others, c.seen, true).String(); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q", name, got)
		}
	}

	others = append(others, joiner.Member{PeerURLs: []string{"https://a:2380"}})
	if got, want := obstacles(cluster, others, nil, false).String(), "At a and b, nothing listens at port 2380: start etcd there."; got != want {
		t.Errorf("a cluster that has served: got %q", got)
	}
}

func TestAwaitedHosts(t *testing.T) {
	others := []joiner.Member{{PeerURLs: []string{"https://10.0.0.2:2380"}, ClientURLs: []string{"https://10.0.0.2:2379"}}}
	peer, client := others[0].PeerURLs[0], others[0].ClientURLs[0]
	for name, c := range map[string]struct {
		seen []joiner.Sighting
		want string
	}{
		"it offers its proof": {[]joiner.Sighting{{URL: peer, Error: "EOF"}}, ""},
		"setup has not run":   {nil, "At 10.0.0.2, nothing listens at port 2380 yet"},
		"a firewall":          {[]joiner.Sighting{{URL: peer, Unreached: true}}, "port 2380 is closed"},
		"a wrong address":     {[]joiner.Sighting{{URL: peer, Unreached: true}, {URL: client, Unreached: true}}, "nothing answers"},
	} {
		if got := awaitedHosts(others, c.seen).text; !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: the cause is %q, want %q", name, got, c.want)
		}
	}
}
