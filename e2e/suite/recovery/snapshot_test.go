package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestSnapshot sends a snapshot to a member that does not answer this host. It
// acknowledges no log entries meanwhile, but is not dead.
func TestSnapshot(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"2.3", "3.6"} {
		t.Run(version, func(t *testing.T) {
			s := scenario.New(t, 3)
			hosts := s.Lab.Hosts(3, version)
			bootstrapCompacting(s, hosts...)
			fallsBehind(s, hosts[2], hosts[:2])
			link := onlyToPeers(s, hosts[2])
			waitSnapshot(s, s.Lab.WaitLeader(hosts[:2]...))
			s.WantSameMembers(hosts[0], func() {
				run := s.Start(s.Lab.Host(version), scenario.EndpointsFlag(hosts[:2]), "-discovery=", "-cluster-size=3", "-v=6")
				waitSending(s, run)
				close(link.snapshots)
				s.Lab.WaitHealthy(3, hosts[0], hosts[1], link.member)
				s.Want(run.Wait(), 75, "full")
			})
		})
	}
}

// bootstrapCompacting bootstraps a cluster that takes raft snapshots often.
func bootstrapCompacting(s *scenario.Scenario, hosts ...*cluster.Host) {
	s.Helper()
	for _, h := range hosts {
		h.Start(append(h.IdentityFlags(), "--initial-cluster="+cluster.InitialCluster(hosts...),
			"--initial-cluster-state=new", "--snapshot-count=10")...)
	}
	s.Lab.WaitHealthy(len(hosts), hosts...)
}

// fallsBehind kills a member and lets the others discard the log entries that it needs.
// A restart clears the entries before the last snapshot from memory.
func fallsBehind(s *scenario.Scenario, h *cluster.Host, others []*cluster.Host) {
	s.Helper()
	h.Kill()
	for i := range 30 {
		others[0].Put("key", fmt.Sprint(i))
	}

	for _, other := range others {
		s.WantKey(other, "29") // waits until the host has applied them
	}

	for _, other := range others {
		other.Stop()
		other.Resume()
	}

	s.Lab.WaitLeader(others...)
}

// peerLink is a proxy at the addresses of a member. It passes only peer connections, and delays snapshots until the
// channel is closed.
type peerLink struct {
	member    *cluster.Host // at the address where its etcd listens
	proxy     http.Handler
	snapshots chan struct{}
}

// onlyToPeers resumes a member behind a peerLink.
func onlyToPeers(s *scenario.Scenario, h *cluster.Host) *peerLink {
	s.Helper()
	hidden := *h
	hidden.Addr, hidden.DNSName = s.Lab.Addr(), h.Addr
	to, err := url.Parse(hidden.PeerURL())
	if err != nil {
		s.Fatal(err)
	}

	proxy := httputil.NewSingleHostReverseProxy(to)
	proxy.FlushInterval = -1 // streams of messages
	proxy.ErrorLog = log.New(io.Discard, "", 0)
	link := &peerLink{&hidden, proxy, make(chan struct{})}
	serve(s, h, link)
	hidden.Start(append(hidden.IdentityFlags(), "--advertise-client-urls="+h.ClientURL())...)
	return link
}

func (l *peerLink) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !strings.HasPrefix(r.URL.Path, "/raft") {
		panic(http.ErrAbortHandler) // closes the connection
	}
	if r.Method == http.MethodPost { // /raft/snapshot, or /raft with etcd 2.3
		<-l.snapshots
	}
	l.proxy.ServeHTTP(w, r)
}

// serve runs a handler at the peer address of a host.
func serve(s *scenario.Scenario, h *cluster.Host, handler http.Handler) {
	s.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(h.Addr, "2380"))
	if err != nil {
		s.Fatal(err)
	}
	server := &http.Server{Handler: handler}
	go server.Serve(l)
	s.Cleanup(func() { server.Close() })
}

// waitSnapshot waits until a leader reports that it is sending a snapshot.
func waitSnapshot(s *scenario.Scenario, leader *cluster.Host) {
	s.Helper()
	s.Lab.WaitFor("the leader to send a snapshot", func(ctx context.Context) error {
		vars, err := scenario.HTTPGet(ctx, leader.ClientURL()+"/debug/vars")
		if err == nil && !strings.Contains(vars, "StateSnapshot") {
			err = errors.New("the leader sends no snapshot")
		}
		return err
	})
}

var sending = regexp.MustCompile(`no answer to this host for (\S+), and the leader is sending it a snapshot.* reason=watch-members `)

// waitSending waits until a run has watched a member for twice -dead-after during its
// snapshot.
func waitSending(s *scenario.Scenario, run *cluster.Running) {
	s.Helper()
	s.Lab.WaitFor("a run to watch during a snapshot", func(context.Context) error {
		if !run.Running() {
			s.Fatalf("the run did not wait: %s", run.Wait())
		}
		for _, line := range sending.FindAllStringSubmatch(run.Log(), -1) {
			if unreachableFor, err := time.ParseDuration(line[1]); err == nil && unreachableFor > 6*time.Second {
				return nil
			}
		}
		return errors.New("the run has not watched for long enough")
	})
}
