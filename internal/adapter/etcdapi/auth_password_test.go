package etcdapi

import (
	"errors"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// withUser returns an API with a user.
func withUser(t *testing.T, cfg Config) *API {
	t.Helper()
	cfg.As = Credentials{User: "root", Password: rootPassword}
	cfg.ClientPort, cfg.ProbeTimeout = 1, longTimeout
	a, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)
	return a
}

// TestAskAgain: a member that asks for the password is asked again in the same Look,
// once two hosts list it. The operator gave only the other member.
func TestAskAgain(t *testing.T) {
	f := newFake(t, 1)
	f.members = []joiner.Member{{ID: 1, Name: "one", PeerURLs: []string{"http://127.9.9.1:1"}, ClientURLs: []string{f.url}}}
	f.second, f.locked = elsewhere(t, f.mux(companion)), true
	s := withUser(t, Config{Endpoints: []string{f.url}}).Look(t.Context(), Where{})
	if len(s.Clusters) != 1 || len(s.Clusters[0].Witnesses) != 2 {
		t.Errorf("saw %+v", s)
	}
}

// TestPasswordForOwnEtcd: this host's own etcd may get the password while it runs. Otherwise any user of
// this host may listen at its port, even if two members list it.
func TestPasswordForOwnEtcd(t *testing.T) {
	const guessed, advertised, other = "http://10.0.0.1:1", "http://one.example:2379", "http://10.0.0.1:7777"
	known := []joiner.Member{{ID: 1, ClientURLs: []string{advertised}}, {ID: 2, ClientURLs: []string{"http://10.0.0.2:2379"}}}
	for name, c := range map[string]struct {
		where Where
		want  string
	}{
		"a fresh host":          {Where{}, ""},
		"etcd is down":          {Where{Self: 1, Known: known}, ""},
		"etcd runs":             {Where{Self: 1, Known: known, Running: true}, advertised},
		"etcd runs, not listed": {Where{Self: 1, Running: true}, guessed},
	} {
		a := withUser(t, Config{Own: []string{"http://10.0.0.1:2380"}})
		a.recordOwn(c.where)
		for _, url := range []string{guessed, advertised, other} {
			if url != advertised || len(c.where.Known) > 0 {
				a.password.mayGetPassword[endpoint{clientPort, url}] = true // as two members list it
			}
			if err := a.password.check(url); (err == nil) != (url == c.want) {
				t.Errorf("%s: %s: %v", name, url, err)
			}
		}
	}
}

// TestNoPasswordForLocalListener: a local user who listens at this host's client port before
// etcd starts does not get the password.
func TestNoPasswordForLocalListener(t *testing.T) {
	for _, running := range []bool{false, true} {
		f := newFake(t, 1)
		f.locked = true
		f.members = []joiner.Member{{ID: 1, Name: "one", PeerURLs: []string{"http://127.0.0.1:1"}, ClientURLs: []string{f.url}}}
		a := withUser(t, Config{Own: f.members[0].PeerURLs})
		a.addrs.clientPort = portOf(t, f.url)
		a.Look(t.Context(), Where{Data: f.cluster, Self: 1, Known: f.members, Running: running})
		if f.gotPassword != running {
			t.Errorf("etcd runs: %t; the server got the password: %t", running, f.gotPassword)
		}
	}
}

// TestUntrustedServerCannotDeny: a server that may not get the password cannot reject it, so
// access does not count as denied.
func TestUntrustedServerCannotDeny(t *testing.T) {
	a := withUser(t, Config{})
	stranger := answer{endpoint: endpoint{clientPort, locked(t, true)}, api: "v2", cluster: 0xc1}
	if err := a.authorizer.checkRootRoleAt(t.Context(), stranger); !errors.Is(err, errUntrusted) {
		t.Errorf("got %v", err)
	}
	if denial := a.authorizer.checkAuthorized(t.Context(), []answer{stranger}); denial != nil {
		t.Errorf("denial: %+v", denial)
	}
}

// TestTwoNamesOfOneHost: a lying server with two host names for one address counts as one host. It therefore has no
// more weight than the only voter of another cluster.
func TestTwoNamesOfOneHost(t *testing.T) {
	real := newFake(t, 9)
	real.url = elsewhere(t, real.mux(9))
	real.members = []joiner.Member{{ID: 9, Name: "nine", PeerURLs: []string{"http://127.9.9.9:1"}, ClientURLs: []string{real.url}}}
	liar := newFake(t, 1)
	liar.members = []joiner.Member{{ID: 1, Name: "one", PeerURLs: []string{"http://127.9.9.1:1"}, ClientURLs: []string{liar.url}}}
	liar.second = strings.Replace(liar.serve(t, companion), "127.0.0.1", "localhost", 1)
	s := newTestAPI(t, longTimeout, real.url, liar.url, liar.second).Look(t.Context(), Where{})
	if len(s.Clusters) != 0 || len(s.Disputes) != 1 {
		t.Errorf("clusters %+v, disputes %+v", s.Clusters, s.Disputes)
	}
}
