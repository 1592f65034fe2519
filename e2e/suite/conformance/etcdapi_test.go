package conformance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestEtcdAPI takes a cluster of each version from a healthy state through failures and
// changes to the loss of its quorum.
func TestEtcdAPI(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Versions() {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			lab := cluster.New(t)
			hosts := lab.Hosts(3, version)
			lab.Found(hosts...)
			w := scenario.Observer{T: t, Lab: lab, API: scenario.NewAPI(t, etcdapi.Config{}), Peer: hosts[0].PeerURL()}
			seesHealthy(w, hosts, version)
			writesLittle(w, hosts, version)
			seesFrozen(w, hosts[1], hosts[0], hosts[2])
			seesKilled(w, hosts[1], hosts[0], hosts[2])
			removes(w, hosts[1])
			addsAndUpdates(w)
			seesNoQuorum(w, hosts[2])
		})
	}
}

func member(w scenario.Observer, c joiner.Cluster, peerURL string) joiner.Member {
	w.T.Helper()
	m, listed := memberAt(c.Members, peerURL)
	if !listed {
		w.T.Fatalf("no member has peer URL %s in %+v", peerURL, c.Members)
	}
	return m
}

func memberAt(list []joiner.Member, peerURL string) (joiner.Member, bool) {
	i := slices.IndexFunc(list, func(m joiner.Member) bool { return slices.Contains(m.PeerURLs, peerURL) })
	if i < 0 {
		return joiner.Member{}, false
	}
	return list[i], true
}

func seesHealthy(w scenario.Observer, hosts []*cluster.Host, version string) {
	w.T.Helper()
	wanted, err := etcdapi.ParseVersion(version)
	if err != nil {
		w.T.Fatal(err)
	}

	leader := w.Lab.WaitLeader(hosts...)
	// An etcd 3 cluster reports version 3.0, or no version, until it has seen all initial members.
	c := w.WaitFor("the cluster's version", func(c joiner.Cluster) error {
		return errors.Join(healthyAt(c, hosts...), differs("cluster version", c.Version, wanted))
	})

	if uint64(c.ID) != hosts[0].ClusterID() || len(c.Members) != len(hosts) || c.Term == 0 {
		w.T.Errorf("cluster %+v", c)
	}

	if got := member(w, c, leader.PeerURL()).ID; got != c.Leader {
		w.T.Errorf("leader is %s, want %s", c.Leader, got)
	}

	for _, h := range hosts {
		m := member(w, c, h.PeerURL())
		if m.Name != h.Name || !m.Started() || m.Version != wanted {
			w.T.Errorf("%s: %+v", h.Name, m)
		}
	}
}

// writesLittle checks that each observation writes one entry to the raft log, regardless of the number of members. With
// etcd 3.4, it writes one entry per member.
func writesLittle(w scenario.Observer, hosts []*cluster.Host, version string) {
	w.T.Helper()
	wanted := uint64(1)
	switch etcds.Minor(version) {
	case "2.3":
		return // it does not report its index
	case "3.4":
		wanted = uint64(len(hosts))
	}
	w.WaitFor("the entries of one observation", func(c joiner.Cluster) error {
		return differs("entries", lastEntry(w.Cluster())-lastEntry(c), wanted)
	})
}

// lastEntry returns the index of the last entry that the leader had committed.
func lastEntry(c joiner.Cluster) uint64 {
	i := slices.IndexFunc(c.Members, func(m joiner.Member) bool { return m.ID == c.Leader })
	return c.Members[i].Details.Committed
}

func healthyAt(c joiner.Cluster, hosts ...*cluster.Host) error {
	for _, host := range hosts {
		m, listed := memberAt(c.Members, host.PeerURL())
		if h := m.Health; !listed || h.Reached == "" || !h.Following || h.Match == 0 || h.Unreachable != 0 || h.Unclear != "" {
			return fmt.Errorf("the member at %s is not healthy: %+v", host.PeerURL(), m)
		}
	}
	return nil
}

func wantHealthy(w scenario.Observer, hosts ...*cluster.Host) {
	w.T.Helper()
	w.WaitFor("healthy members", func(c joiner.Cluster) error { return healthyAt(c, hosts...) })
}

// wantLost waits until a member is reported as unreachable and stalled. Both durations must grow from one Look to the
// next.
func wantLost(w scenario.Observer, lost *cluster.Host, others ...*cluster.Host) {
	w.T.Helper()
	var before joiner.Health
	w.WaitFor(lost.Name+" to be lost", func(c joiner.Cluster) error {
		m, _ := memberAt(c.Members, lost.PeerURL())
		after := m.Health
		defer func() { before = after }()
		if after.Reached != "" || after.Following || after.Unclear != "" || after.Match != before.Match {
			return fmt.Errorf("the member is seen as %+v", after)
		}
		if after.Unreachable <= before.Unreachable || after.Stalled <= before.Stalled || before.Stalled == 0 {
			return fmt.Errorf("the evidence did not grow: %+v, before %+v", after, before)
		}
		return healthyAt(c, others...)
	})
}

func seesFrozen(w scenario.Observer, frozen *cluster.Host, others ...*cluster.Host) {
	w.T.Helper()
	frozen.Freeze()
	w.Lab.WaitLeader(others...)
	wantLost(w, frozen, others...)
	frozen.Thaw()
	w.Lab.WaitHealthy(3, append(others, frozen)...)
	wantHealthy(w, frozen)
}

func seesKilled(w scenario.Observer, killed *cluster.Host, others ...*cluster.Host) {
	w.T.Helper()
	killed.Kill()
	w.Lab.WaitLeader(others...)
	wantLost(w, killed, others...)
	killed.Resume()
	w.Lab.WaitHealthy(3, append(others, killed)...)
	wantHealthy(w, killed)
	killed.Kill()
	w.Lab.WaitLeader(others...)
	wantFailure(w, "connection refused", killed.PeerURL())
}

// wantFailure waits until these addresses fail with this text in the errors.
func wantFailure(w scenario.Observer, text string, urls ...string) {
	w.T.Helper()
	w.Lab.WaitFor("failures of "+strings.Join(urls, ", "), func(context.Context) error {
		failures := w.Observe().Failures
		for _, url := range urls {
			if !slices.ContainsFunc(failures, func(f joiner.Failure) bool { return f.URL == url && strings.Contains(f.Error, text) }) {
				return fmt.Errorf("no %q of %s in %+v", text, url, failures)
			}
		}
		return nil
	})
}

func removes(w scenario.Observer, dead *cluster.Host) {
	w.T.Helper()
	c := w.Cluster()
	m := member(w, c, dead.PeerURL())
	seen := m
	seen.PeerURLs = []string{"http://127.1.2.3:2380"}
	if err := w.API.Remove(w.T.Context(), c.ID, seen, etcdapi.Under{}); err == nil {
		w.T.Fatal("removed a member whose peer URLs differ from those that were seen")
	}

	if err := w.API.Remove(w.T.Context(), c.ID+1, m, etcdapi.Under{}); err == nil {
		w.T.Fatal("removed a member of another cluster")
	}

	change(w, "remove the dead member", func(ctx context.Context) error { return w.API.Remove(ctx, c.ID, m, etcdapi.Under{}) })
	change(w, "remove it again", func(ctx context.Context) error { return w.API.Remove(ctx, c.ID, m, etcdapi.Under{}) })
	if list := w.Cluster().Members; len(list) != 2 {
		w.T.Errorf("members after the removal: %+v", list)
	}
}

// change retries a change until etcd accepts it. A removal requires a recent observation of the cluster.
func change(w scenario.Observer, what string, do func(context.Context) error) {
	w.T.Helper()
	w.Lab.WaitFor(what, func(context.Context) error {
		w.Observe()
		return do(w.T.Context())
	})
}

// addsAndUpdates adds a member with two URLs, changes them, and removes the member again. The member never starts, but
// the other two are a quorum in a cluster of three.
func addsAndUpdates(w scenario.Observer) {
	w.T.Helper()
	id := w.Cluster().ID
	addr, other := w.Lab.Addr(), w.Lab.Addr()
	urls := []string{"http://" + addr + ":2380", "http://" + addr + ":2381"}
	for range 2 {
		change(w, "add a member", func(ctx context.Context) error { return w.API.Add(ctx, id, urls, false, etcdapi.Under{}) })
	}

	c := w.Cluster()
	m := member(w, c, urls[0])
	if len(c.Members) != 3 || m.Started() || len(m.PeerURLs) != 2 || m.Health.Following {
		w.T.Errorf("added %+v in %+v", m, c.Members)
	}

	moved := []string{"http://" + other + ":2380"}
	for range 2 {
		change(w, "update its URLs", func(ctx context.Context) error { return w.API.Update(ctx, id, m, moved, etcdapi.Under{}) })
	}

	if got := member(w, w.Cluster(), moved[0]); got.ID != m.ID || len(got.PeerURLs) != 1 {
		w.T.Errorf("updated %+v to %+v", m, got)
	}

	if err := w.API.Remove(w.T.Context(), id, m, etcdapi.Under{}); err == nil {
		w.T.Error("removed a member whose URLs changed since it was seen")
	}

	m.PeerURLs = moved
	change(w, "remove the new member", func(ctx context.Context) error { return w.API.Remove(ctx, id, m, etcdapi.Under{}) })
}

func seesNoQuorum(w scenario.Observer, follower *cluster.Host) {
	w.T.Helper()
	id := w.Cluster().ID
	follower.Kill()
	w.Lab.WaitFor("no quorum, and a view of two members", func(context.Context) error {
		s := w.Observe()
		i := slices.IndexFunc(s.Views, func(v joiner.View) bool { return v.From == w.Peer })
		if len(s.Clusters) > 0 || i < 0 || s.Views[i].ClusterID != id || len(s.Views[i].Members) != 2 {
			return fmt.Errorf("seen: %+v", s)
		}
		return nil
	})

	if err := w.API.Add(w.T.Context(), id, []string{"http://127.1.2.3:2380"}, false, etcdapi.Under{}); err == nil {
		w.T.Error("added a member without a quorum")
	}
}

func differs[V comparable](what string, got, want V) error {
	if got != want {
		return fmt.Errorf("%s is %v, want %v", what, got, want)
	}
	return nil
}

// TestEtcdAPILearner checks that a learner is distinguished from a voter, and that its health is observed separately. A
// learner must never be the only member that is asked.
func TestEtcdAPILearner(t *testing.T) {
	slots.Parallel(t)
	lab := cluster.New(t)
	hosts := lab.Hosts(2, "3.6")
	lab.Found(hosts[0])
	w := scenario.Observer{T: t, Lab: lab, API: scenario.NewAPI(t, etcdapi.Config{}), Peer: hosts[1].PeerURL()}
	change(w, "add a learner", func(ctx context.Context) error {
		_, err := hosts[0].TryAddLearner(ctx, hosts[1].PeerURL())
		return err
	})

	hosts[1].Start(append(hosts[1].IdentityFlags(),
		"--initial-cluster-state=existing", "--initial-cluster="+cluster.InitialCluster(hosts...))...)
	lab.WaitFor("the learner to follow", func(context.Context) error {
		for _, c := range w.Observe().Clusters {
			if m := member(w, c, hosts[1].PeerURL()); m.Learner && m.Started() {
				return differs("following", m.Health.Following, true)
			}
		}
		return errors.New("no learner has started")
	})

	hosts[1].Freeze()
	w.WaitFor("a frozen learner", func(c joiner.Cluster) error {
		if m := member(w, c, hosts[1].PeerURL()); m.Health.Following || m.Health.Reached != "" {
			return fmt.Errorf("the learner is seen as %+v", m.Health)
		}
		return healthyAt(c, hosts[0])
	})
}

// TestEtcdAPISecure uses TLS on all ports. A TLS failure must be distinguished from a
// missing answer.
func TestEtcdAPISecure(t *testing.T) {
	slots.Parallel(t)
	for _, version := range etcds.Versions() {
		t.Run(version, func(t *testing.T) {
			slots.Parallel(t)
			lab := cluster.New(t)
			lab.Secure()
			host := lab.Host(version)
			lab.Found(host)
			certs := lab.ClientCerts()
			right := etcdapi.TLSFiles{CA: certs.CA, Cert: certs.Cert, Key: certs.Key}
			anonymous := etcdapi.TLSFiles{CA: certs.CA}
			distrust := etcdapi.TLSFiles{Cert: certs.Cert, Key: certs.Key}

			w := scenario.Observer{T: t, Lab: lab, API: scenario.NewAPI(t, etcdapi.Config{Client: right}), Peer: host.PeerURL()}
			wantHealthy(w, host)
			w.API = scenario.NewAPI(t, etcdapi.Config{Client: anonymous, Peer: right})
			w.Lab.WaitFor("the peer port only", func(context.Context) error {
				if s := w.Observe(); len(s.Clusters) > 0 || len(s.Views) != 1 || s.Views[0].From != host.PeerURL() {
					return fmt.Errorf("seen: %+v", s)
				}
				return nil
			})

			wantFailure(w, "TLS failure", host.ClientURL())
			w.API = scenario.NewAPI(t, etcdapi.Config{Client: distrust, Peer: anonymous})
			wantFailure(w, "TLS failure", host.ClientURL(), host.PeerURL())
		})
	}
}

// TestEtcdAPIWithoutHTTP uses client ports that serve only gRPC. Everything except the
// leader's progress is known, and the reason for that is reported.
func TestEtcdAPIWithoutHTTP(t *testing.T) {
	slots.Parallel(t)
	for _, secure := range []bool{false, true} {
		t.Run(fmt.Sprintf("TLS=%t", secure), func(t *testing.T) {
			slots.Parallel(t)
			lab := cluster.New(t)
			var config etcdapi.Config
			if secure {
				lab.Secure()
				certs := lab.ClientCerts()
				config.Client = etcdapi.TLSFiles{CA: certs.CA, Cert: certs.Cert, Key: certs.Key}
			}

			host := lab.Host("3.6")
			host.Start(append(host.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(host),
				"--listen-client-http-urls=http://"+host.Addr+":2378")...)
			lab.WaitHealthy(1, host)
			w := scenario.Observer{T: t, Lab: lab, API: scenario.NewAPI(t, config), Peer: host.PeerURL()}
			lab.WaitFor("the cluster to be seen by gRPC", func(context.Context) error {
				s := w.Observe()
				if len(s.Clusters) != 1 || s.Clusters[0].API != "v3" || s.Clusters[0].From != host.ClientURL() {
					return fmt.Errorf("no cluster by gRPC in %+v", s)
				}
				c := s.Clusters[0]
				m := member(w, c, host.PeerURL())
				if !strings.Contains(c.ProgressUnknown, "/debug/vars") || m.Health.Following || m.Health.Reached == "" || !c.Version.Known() || !m.Version.Known() {
					return fmt.Errorf("cluster %+v", c)
				}
				return nil
			})
		})
	}
}
