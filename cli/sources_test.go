package cli

import (
	"cmp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/discovery"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestReadSources(t *testing.T) {
	const list = "n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380"
	for _, c := range []struct {
		name     string
		flags    sourceOptions
		founding string // the flag
		token    string
		hints    int
		says     string // of the error; "" = none
	}{
		{name: "nothing"},
		{name: "v2", flags: sourceOptions{DiscoveryURL: "http://h/t"}, founding: "-discovery", token: "http://h/t"},
		{name: "static", flags: sourceOptions{InitialCluster: list}, hints: 1},
		{name: "static, new", flags: sourceOptions{InitialCluster: list, InitialClusterState: "new"}, founding: "-initial-cluster", token: defaultClusterToken},
		{name: "static, new, token", flags: sourceOptions{InitialCluster: list, InitialClusterState: "new", InitialClusterToken: "mine"}, founding: "-initial-cluster", token: "mine"},
		{name: "static beside v2", flags: sourceOptions{InitialCluster: list, DiscoveryURL: "http://h/t"}, founding: "-discovery", token: "http://h/t", hints: 1},
		{name: "static beside v2, new", flags: sourceOptions{InitialCluster: list, DiscoveryURL: "http://h/t", InitialClusterState: "new"}, says: "-discovery and -initial-cluster would both found"},
		{name: "v3", flags: sourceOptions{V3Endpoints: "http://h:1", V3: discovery.V3Config{Token: "t"}}, founding: "-discovery-token", token: "t"},
		{name: "v3 beside v2", flags: sourceOptions{V3Endpoints: "http://h:1", DiscoveryURL: "http://h/t", V3: discovery.V3Config{Token: "t"}}, says: "-discovery and -discovery-token would both found"},
		{name: "v3 without endpoints", flags: sourceOptions{V3: discovery.V3Config{Token: "t"}}, says: "needs -discovery-endpoints"},
		{name: "v3 without a token", flags: sourceOptions{V3Endpoints: "h:1"}, says: "needs -discovery-token"},
		{name: "v3, a user", flags: sourceOptions{V3Endpoints: "h:1", V3: discovery.V3Config{Token: "t", User: "u:p"}}, founding: "-discovery-token", token: "t"},
		{name: "v3, a user without password", flags: sourceOptions{V3Endpoints: "h:1", V3: discovery.V3Config{Token: "t", User: "u"}}, says: "needs a password"},
		{name: "v3, a password without user", flags: sourceOptions{V3Endpoints: "h:1", V3: discovery.V3Config{Token: "t", Password: "p"}}, says: "needs a password"},
		{name: "v3, two passwords", flags: sourceOptions{V3Endpoints: "h:1", V3: discovery.V3Config{Token: "t", User: "u:p", Password: "q"}}, says: "two passwords"},
		{name: "SRV", flags: sourceOptions{SRVDomain: "example.com"}, hints: 1},
		{name: "SRV, new", flags: sourceOptions{SRVDomain: "example.com", InitialClusterState: "new"}, founding: "-discovery-srv", token: defaultClusterToken, hints: 1},
		{name: "SRV and static, new", flags: sourceOptions{SRVDomain: "example.com", InitialCluster: list, InitialClusterState: "new"}, says: "-discovery-srv and -initial-cluster would both found"},
		{name: "no domain", flags: sourceOptions{SRVDomain: "a b"}, says: "-discovery-srv: "},
		{name: "command", flags: sourceOptions{Command: "discover addrs"}, hints: 1},
		{name: "a pipe", flags: sourceOptions{Command: "discover | head"}, says: "needs a shell"},
		{name: "all hints beside v2", flags: sourceOptions{DiscoveryURL: "http://h/t", SRVDomain: "example.com", InitialCluster: list, Command: "x"}, founding: "-discovery", token: "http://h/t", hints: 3},
		{name: "new without founders", flags: sourceOptions{InitialClusterState: "new"}, says: "give -initial-cluster"},
		{name: "neither new nor existing", flags: sourceOptions{InitialClusterState: "old"}, says: "not new or existing"},
		{name: "a long token", flags: sourceOptions{InitialCluster: list, InitialClusterToken: strings.Repeat("x", 1025)}, says: "-initial-cluster-token"},
		{name: "no list", flags: sourceOptions{InitialCluster: "n1"}, says: "-initial-cluster: "},
	} {
		flags := c.flags
		flags.InitialClusterState = cmp.Or(flags.InitialClusterState, joiner.StateExisting)
		flags.InitialClusterToken = cmp.Or(flags.InitialClusterToken, defaultClusterToken)
		got, err := readSources(flags, settings{policy: joiner.Policy{Name: "n1", PeerURLs: []string{"http://10.0.0.1:2380"}}})
		if err != nil || c.says != "" {
			if err == nil || c.says == "" || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: error %v, want %q", c.name, err, c.says)
			}
			continue
		}
		if got.founding.flag != c.founding || got.founding.token != c.token || len(got.hints) != c.hints {
			t.Errorf("%s: got %q, token %q, %d hints", c.name, got.founding.flag, got.founding.token, len(got.hints))
		}
	}
}

// TestHintsAreShown: the plan shows what a hint says, and why another one fails.
func TestHintsAreShown(t *testing.T) {
	code, stdout, stderr := elastic(t, nil, "plan", "-o=json", "-name=a", "-data-dir="+t.TempDir(), "-initial-advertise-peer-urls=http://127.0.0.1:1",
		"-etcd-version=3.6.0", "-initial-cluster=b=http://127.0.0.1:3", "-discovery-command=false", "-client-port=5")
	if code != 75 || !strings.Contains(stdout, "http://127.0.0.1:3") || !strings.Contains(stdout, "unreachable") {
		t.Errorf("exit code %d: %s", code, stdout)
	}
	if want := `warning -discovery-command: "false": exit status 1`; strings.Count(stderr, want) != 1 || !strings.Contains(stdout, "exit status 1") {
		t.Errorf("want %s once: %s%s", want, stderr, stdout)
	}
}
