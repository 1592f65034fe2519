package etcdapi

import (
	"fmt"
	"net"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// crowd starts one host that answers on many ports, and claims to be a different cluster on each. It lists
// hundreds of addresses, which sort before all others.
func crowd(t *testing.T, ports int) (peerURLs []string) {
	for i := range ports {
		var list []string
		for k := range maxMembers {
			list = append(list, fmt.Sprintf(`{"id":%d,"name":"m","peerURLs":["http://127.0.0.1:%d"]}`, k+1, 1000+i*maxMembers+k))
		}
		server := httptest.NewUnstartedServer(say(fmt.Sprint(i+1), "["+strings.Join(list, ",")+"]"))
		server.Listener.Close()
		at, err := net.Listen("tcp", "127.0.0.66:0")
		if err != nil {
			t.Fatal(err)
		}
		server.Listener = at
		server.Start()
		t.Cleanup(server.Close)
		peerURLs = append(peerURLs, server.URL)
	}

	return peerURLs
}

// TestManyAddressesDoNotDisplaceMembers: one host that answers for many clusters and lists many addresses does not
// prevent the real members from being asked, either in the first Look or in later ones.
func TestManyAddressesDoNotDisplaceMembers(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for seconds")
	}

	t.Parallel()
	f := pair(t, []string{"http://127.9.9.2:1"}, []string{"http://127.9.9.2:2"})
	a := newTestAPI(t, longTimeout)
	_, port, _ := strings.Cut(strings.TrimPrefix(f.url, "http://"), ":")
	fmt.Sscan(port, &a.addrs.clientPort)
	f.members[0].PeerURLs = []string{"http://127.0.0.1:1"}
	where := Where{Registered: append(crowd(t, 12), "http://127.0.0.1:1")}
	for look := range 3 {
		s := a.Look(t.Context(), where)
		if len(s.Clusters) != 1 || s.Clusters[0].ID != f.cluster {
			t.Fatalf("Look %d: want the cluster of the members, got %+v after %d addresses", look, s.Clusters, s.Contacts)
		}
		if len(a.cache.knownEndpoints) > maxClusters {
			t.Errorf("Look %d: %d clusters are remembered", look, len(a.cache.knownEndpoints))
		}
	}
}

// TestOwnClusterIsRemembered: this host's cluster is remembered, however many other clusters are reported.
func TestOwnClusterIsRemembered(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: reads lists of 12 large clusters")
	}
	f := pair(t, []string{"http://127.9.9.2:1"}, []string{"http://127.9.9.2:2"})
	f.cluster = 0xfff // sorts after all the other cluster IDs
	a := newTestAPI(t, longTimeout, f.url)
	a.Look(t.Context(), Where{Registered: crowd(t, 12)})
	if _, known := a.cache.knownEndpoints[f.cluster]; !known || len(a.cache.knownEndpoints) != maxClusters {
		t.Errorf("%d clusters are remembered, the one that the admin named: %t", len(a.cache.knownEndpoints), known)
	}
}

// TestHangingHostIsAwaitedOnce: a registered host that accepts connections but never answers delays only
// the first Look.
func TestHangingHostIsAwaitedOnce(t *testing.T) {
	frozen, err := net.Listen("tcp", "127.0.0.66:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()

	stranger := "http://" + frozen.Addr().String()
	for several, awaited := range map[bool]bool{true: false, false: true} {
		a := newTestAPI(t, longTimeout)
		a.cache.slow = map[endpoint]bool{{peerPort, stranger}: true}
		p := a.newPoll(t.Context(), Where{})
		p.pending[endpoint{peerPort, stranger}] = true
		word := joiner.Witnesses{{URL: "http://10.0.0.1:2379", Member: 1}}
		if several {
			word = append(word, joiner.Witness{URL: "http://10.0.0.2:2379", Member: 2})
		}
		b := joiner.AcceptedList{Witnesses: word}
		p.findings.acceptedLists[1], p.findings.evidence[b.Key()] = acceptedList{AcceptedList: b}, evidence{}
		if p.isDone() == awaited {
			t.Errorf("two hosts give the list: %t; want it awaited: %t", several, awaited)
		}
		a.cache.slow = nil
		if p.isDone() {
			t.Error("the first Look does not wait")
		}
	}
}

// TestForgedClientURLsDoNotEndTheWait: the peer port of a member has answered, but its client port has not
// yet. The probe may stop waiting for it only if the accepted list equals the member's own, including the
// addresses.
func TestForgedClientURLsDoNotEndTheWait(t *testing.T) {
	peer, client := endpoint{peerPort, "http://127.9.9.1:2380"}, endpoint{clientPort, "http://127.9.9.1:2379"}
	version := versions{clusterVersion: joiner.Version{Major: 3, Minor: 6}}
	listAt := func(clientURL string) []joiner.Member {
		return []joiner.Member{{ID: 1, Name: "one", PeerURLs: []string{peer.url}, ClientURLs: []string{clientURL}}}
	}

	for believedURL, awaited := range map[string]bool{client.url: false, "http://127.9.9.66:2379": true} {
		p := newTestAPI(t, longTimeout).newPoll(t.Context(), Where{})
		p.pending[client], p.targets.guesses[client] = true, []endpoint{peer}
		p.findings.answers = []answer{{endpoint: peer, cluster: 0xc1, list: listAt(client.url), versions: version}}
		b := joiner.AcceptedList{Cluster: 0xc1, Leader: 1, Members: listAt(believedURL)}
		p.findings.acceptedLists[b.Cluster], p.findings.evidence[b.Key()] = acceptedList{AcceptedList: b}, evidence{quorumConfirmed: map[joiner.ID]bool{1: true}}
		if p.isDone() == awaited {
			t.Errorf("the accepted list has %s; want the client port awaited: %t", believedURL, awaited)
		}
	}
}

// TestSlowAreRemembered: an endpoint is remembered as slow only for as long as it is still being asked.
func TestSlowAreRemembered(t *testing.T) {
	t.Parallel()
	frozen, err := net.Listen("tcp", "127.0.0.66:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()

	a, stranger := newTestAPI(t, 50*time.Millisecond), "http://"+frozen.Addr().String()
	for i, want := range []bool{true, true, false} {
		a.Look(t.Context(), Where{Registered: []string{stranger, stranger}[:2-i/2*2]})
		if got := a.cache.wasSlow(endpoint{peerPort, stranger}); got != want {
			t.Errorf("Look %d: %t", i, got)
		}
	}
}

// TestRemovedIsLeftAlone: an etcd may crash if it is asked during its removal.
func TestRemovedIsLeftAlone(t *testing.T) {
	two := newFake(t, 2)
	one := pair(t, []string{"http://127.9.9.2:1"}, []string{two.url})
	two.leader, two.members, two.second = 1, one.members, one.second
	a := newTestAPI(t, longTimeout, one.url, two.url)
	c, _ := lookAt(t, a)
	m := c.Members[1]
	if m.Health.Reached != two.url {
		t.Fatalf("not reached before its removal: %+v", m.Health)
	}

	if err := a.Remove(t.Context(), c.ID, m, Under{}); err != nil {
		t.Fatal(err)
	}

	two.mu.Lock()
	before := two.asked
	two.mu.Unlock()
	lookAt(t, a)
	if err := a.Add(t.Context(), c.ID, []string{"http://127.9.9.4:1"}, false, Under{}); err != nil {
		t.Fatal(err)
	}

	two.mu.Lock()
	defer two.mu.Unlock()
	if two.asked != before {
		t.Errorf("it was asked %d times", two.asked-before)
	}

	if len(one.requested()) != 2 || a.cache.isRemoved(endpoint{clientPort, one.url}) {
		t.Errorf("changes at the other member: %q", one.requested())
	}
}

// TestOnlyOneIsRemoved: several members may advertise the same URL.
func TestOnlyOneIsRemoved(t *testing.T) {
	f := pair(t, []string{"http://127.9.9.2:1"}, nil)
	f.members[1].ClientURLs = []string{f.url}
	a := newTestAPI(t, longTimeout, f.url)
	c, _ := lookAt(t, a)
	if err := a.Remove(t.Context(), c.ID, joiner.Member{ID: 2, PeerURLs: c.Members[1].PeerURLs, ClientURLs: c.Members[1].ClientURLs}, Under{}); err != nil {
		t.Fatal(err)
	}
	lookAt(t, a)
}

// If concurrent polls change whether a port may get the password, one of them can have two answers from that port.
func TestFailureDoesNotHideAnswerOfSamePoll(t *testing.T) {
	at := endpoint{clientPort, "http://127.0.0.1:1"}
	c := newCache()
	c.recordMembers(&findings{answers: []answer{
		{endpoint: at, api: "v3", cluster: 1, member: 2, leader: 2},
		{endpoint: at, err: syscall.ECONNREFUSED},
	}})
	if got, want := c.lastState(at), (portState{closed: true, speaksGRPC: true, isLeader: true}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
