package settings

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestReadCredentials(t *testing.T) {
	dir := t.TempDir()
	write := func(name, content string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}

	file := write("file", "se:cret\r\n")
	for _, c := range []struct {
		name, user, file, variable string
		want                       etcdapi.Credentials
		says                       string // part of the expected error, or "" for no error
	}{
		{name: "none"},
		{name: "etcdctl's form", user: "root:se:cret", want: etcdapi.Credentials{User: "root", Password: "se:cret"}},
		{name: "etcdctl's form beats the variable", user: "root:a", variable: "b", want: etcdapi.Credentials{User: "root", Password: "a"}},
		{name: "file", user: "root", file: file, want: etcdapi.Credentials{User: "root", Password: "se:cret", File: file}},
		{name: "file beats the variable", user: "root", file: file, variable: "b", want: etcdapi.Credentials{User: "root", Password: "se:cret", File: file}},
		{name: "variable", user: "root", variable: "b", want: etcdapi.Credentials{User: "root", Password: "b"}},
		{name: "both", user: "root:hidden", file: file, says: "give one"},
		{name: "no password", user: "root", says: environ.Password},
		{name: "an empty one", user: "root:", says: environ.Password},
		{name: "an empty file", user: "root", file: write("empty", "\n"), says: environ.Password},
		{name: "no user", user: ":hidden", says: "without a user"},
		{name: "no user, file", file: file, says: "without a user"},
		{name: "no user, variable", variable: "hidden", says: "without a user"},
		{name: "no such file", user: "root", file: dir + "/none", says: "/none"},
		{name: "a directory", user: "root", file: dir, says: dir},
		{name: "a file without end", user: "root", file: "/dev/zero", says: "longer"},
		{name: "two lines", user: "root", file: write("two", "a\nhidden\n"), says: "one line"},
	} {
		got, err := Login{User: c.user, PasswordFile: c.file}.Credentials(environ.Vars{environ.Password + "=" + c.variable})
		if (err == nil) != (c.says == "") || err == nil && got != c.want {
			t.Errorf("%s: %q with password %q, %v", c.name, got.User, got.Password, err)
		}
		if err != nil && (!strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), "hidden")) {
			t.Errorf("%s: %v, want %q", c.name, err, c.says)
		}
	}
}

func TestReadSources(t *testing.T) {
	const list = "n1=http://10.0.0.1:2380,n2=http://10.0.0.2:2380"
	for _, c := range []struct {
		name     string
		flags    SourceOptions
		founding string // the flag of the source that can bootstrap a cluster
		token    string
		hints    int
		says     string // part of the expected error, or "" for no error
	}{
		{name: "nothing"},
		{name: "v2", flags: SourceOptions{DiscoveryURL: "http://h/t"}, founding: "--discovery", token: "http://h/t"},
		{name: "static", flags: SourceOptions{InitialCluster: list}, hints: 1},
		{name: "static, new", flags: SourceOptions{InitialCluster: list, InitialClusterState: "new"}, founding: "--initial-cluster", token: DefaultClusterToken, hints: 1},
		{name: "static, new, token", flags: SourceOptions{InitialCluster: list, InitialClusterState: "new", InitialClusterToken: "mine"}, founding: "--initial-cluster", token: "mine", hints: 1},
		{name: "static, when empty", flags: SourceOptions{InitialCluster: list, whenEmpty: true}, founding: "--initial-cluster", token: DefaultClusterToken, hints: 1},
		{name: "static beside v2", flags: SourceOptions{InitialCluster: list, DiscoveryURL: "http://h/t"}, founding: "--discovery", token: "http://h/t", hints: 1},
		{name: "static beside v2, new", flags: SourceOptions{InitialCluster: list, DiscoveryURL: "http://h/t", InitialClusterState: "new"}, says: "--discovery and --initial-cluster would both bootstrap"},
		{name: "v3", flags: SourceOptions{V3Endpoints: "http://h:1", V3: discovery.V3Config{Token: "t"}}, founding: "--discovery-token", token: "t"},
		{name: "v3 beside v2", flags: SourceOptions{V3Endpoints: "http://h:1", DiscoveryURL: "http://h/t", V3: discovery.V3Config{Token: "t"}}, says: "--discovery and --discovery-token would both bootstrap"},
		{name: "v3 without endpoints", flags: SourceOptions{V3: discovery.V3Config{Token: "t"}}, says: "needs --discovery-endpoints"},
		{name: "v3 without a token", flags: SourceOptions{V3Endpoints: "h:1"}, says: "needs --discovery-token"},
		{name: "v3, a user", flags: SourceOptions{V3Endpoints: "h:1", V3: discovery.V3Config{Token: "t", User: "u:p"}}, founding: "--discovery-token", token: "t"},
		{name: "v3, a user without password", flags: SourceOptions{V3Endpoints: "h:1", V3: discovery.V3Config{Token: "t", User: "u"}}, says: "needs a password"},
		{name: "v3, a password without user", flags: SourceOptions{V3Endpoints: "h:1", V3: discovery.V3Config{Token: "t", Password: "p"}}, says: "needs a password"},
		{name: "v3, two passwords", flags: SourceOptions{V3Endpoints: "h:1", V3: discovery.V3Config{Token: "t", User: "u:p", Password: "q"}}, says: "two passwords"},
		{name: "SRV", flags: SourceOptions{SRVDomain: "example.com"}, hints: 1},
		{name: "SRV, new", flags: SourceOptions{SRVDomain: "example.com", InitialClusterState: "new"}, founding: "--discovery-srv", token: DefaultClusterToken, hints: 1},
		{name: "SRV and static, new", flags: SourceOptions{SRVDomain: "example.com", InitialCluster: list, InitialClusterState: "new"}, says: "--discovery-srv and --initial-cluster would both bootstrap"},
		{name: "no domain", flags: SourceOptions{SRVDomain: "a b"}, says: "--discovery-srv: "},
		{name: "command", flags: SourceOptions{Command: "discover addrs"}, hints: 1},
		{name: "a pipe", flags: SourceOptions{Command: "discover | head"}, says: "needs a shell"},
		{name: "all hints beside v2", flags: SourceOptions{DiscoveryURL: "http://h/t", SRVDomain: "example.com", InitialCluster: list, Command: "x"}, founding: "--discovery", token: "http://h/t", hints: 3},
		{name: "new without founders", flags: SourceOptions{InitialClusterState: "new"}, says: "give --initial-cluster"},
		{name: "neither new nor existing", flags: SourceOptions{InitialClusterState: "old"}, says: "not new or existing"},
		{name: "a long token", flags: SourceOptions{InitialCluster: list, InitialClusterToken: strings.Repeat("x", 1025)}, says: "--initial-cluster-token"},
		{name: "no list", flags: SourceOptions{InitialCluster: "n1"}, says: "--initial-cluster: "},
	} {
		flags := c.flags
		flags.InitialClusterState = cmp.Or(flags.InitialClusterState, joiner.StateExisting)
		flags.InitialClusterToken = cmp.Or(flags.InitialClusterToken, DefaultClusterToken)
		got, err := readSources(flags, Settings{Policy: joiner.Policy{Name: "n1", PeerURLs: []string{"http://10.0.0.1:2380"}}})
		if err != nil || c.says != "" {
			if err == nil || c.says == "" || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%s: error %v, want %q", c.name, err, c.says)
			}
			continue
		}
		token := got.Bootstrap.Token
		if got.InitialList != nil {
			noLookup, cancel := context.WithCancel(t.Context())
			cancel()
			token = got.InitialList.Look(noLookup).Token
		}
		if got.bootstrapFlag != c.founding || token != c.token || len(got.Hints) != c.hints {
			t.Errorf("%s: got %q, token %q, %d hints", c.name, got.bootstrapFlag, token, len(got.Hints))
		}
		if strings.Count(flags.InitialCluster, "=") != len(got.Listed) {
			t.Errorf("%s: the listed peer URLs are %q", c.name, got.Listed)
		}
	}
}

// TestReadOnly: if -endpoints names another cluster, status does not query an etcd at the default port of this host.
func TestReadOnly(t *testing.T) {
	for _, c := range []struct {
		name      string
		endpoints []string
		announces bool
		want      int
	}{
		{"a cluster elsewhere", []string{"http://10.0.0.1:2379"}, false, 0},
		{"its member", []string{"http://10.0.0.1:2379"}, true, 1},
		{"whatever is here", nil, false, 1},
	} {
		s := Settings{Endpoints: c.endpoints, Policy: joiner.Policy{Announces: c.announces, PeerURLs: []string{DefaultPeerURL}}}.ReadOnly()
		if len(s.Policy.PeerURLs) != c.want || !s.WaitsForAllAddresses {
			t.Errorf("%s: got %q, thorough %v", c.name, s.Policy.PeerURLs, s.WaitsForAllAddresses)
		}
	}
}

func TestTimeoutAndDeadAfter(t *testing.T) {
	for _, c := range []struct {
		timeout, dead time.Duration
		want          time.Duration // 0 for an error
	}{
		{defaultTimeout, time.Minute, defaultTimeout},
		{defaultTimeout, 5 * time.Minute, 10 * time.Minute},
		{defaultTimeout, time.Hour, 65 * time.Minute},
		{10 * time.Minute, time.Hour, 0},
	} {
		o := Defaults("")
		o.Timeout, o.DeadAfter = c.timeout, c.dead
		s, err := ReadUnnamed(o, nil, t.TempDir())
		if (err != nil) != (c.want == 0) || err == nil && s.Timeout != c.want {
			t.Errorf("--timeout=%s --dead-after=%s: got %s, %v, want %s", c.timeout, c.dead, s.Timeout, err, c.want)
		}
	}
}
