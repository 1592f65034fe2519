package membership

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/net/http2/hpack"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// boundary is the point in a run of elastic-etcd at which it sends a request, or some
// packets later.
type boundary struct {
	request string
	after   int
	arrive  bool // the packet still arrives, but its answer does not
}

// requests are the requests that change the cluster.
var requests = []string{"claim", "remove", "add"}

// packet returns the bytes that identify a request, in plain HTTP or in the compressed
// headers of gRPC.
func packet(request, version string) []byte {
	if strings.HasPrefix(version, "2.") {
		return []byte(map[string]string{
			"claim": "PUT /v2/keys/_elastic-etcd", "remove": "DELETE /v2/members", "add": "POST /v2/members",
		}[request])
	}
	return hpack.AppendHuffmanString(nil, map[string]string{
		"claim": "/etcdserverpb.Lease/LeaseGrant", "remove": "/etcdserverpb.Cluster/MemberRemove", "add": "/etcdserverpb.Cluster/MemberAdd",
	}[request])
}

func boundaries() []boundary {
	packets := 3
	if scenario.IsLongChaosRun() {
		packets = 12
	}
	var list []boundary
	for _, request := range requests {
		list = append(list, boundary{request, 0, false})
		for after := range packets {
			list = append(list, boundary{request, after, true})
		}
	}
	return list
}

// TestCrash kills elastic-etcd with SIGKILL at each boundary of a join that replaces a
// member. Then it runs elastic-etcd again, on the same or on another host. The join
// must succeed.
func TestCrash(t *testing.T) {
	slots.Parallel(t)
	for _, version := range []string{"2.3", "3.6"} {
		for _, sameHost := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/same host %t", version, sameHost), func(t *testing.T) {
				s, n := scenario.NewWithNetwork(t, 3)
				c := &crash{Scenario: s, n: n, hosts: s.Lab.Hosts(2, version), sameHost: sameHost}
				s.Lab.Found(c.hosts...)
				for _, b := range boundaries() {
					c.at(b)
				}
				t.Logf("killed at %d boundaries: %d after the removal, %d after the add", c.killed, c.removed, c.added)
				if c.killed < 6 || c.removed == 0 || c.added == 0 {
					t.Fatal("too few boundaries were reached")
				}
			})
		}
	}
}

type crash struct {
	*scenario.Scenario
	n        *cluster.Net
	hosts    []*cluster.Host // the members that stay
	sameHost bool

	killed, removed, added int // how far the killed runs got
}

func (c *crash) at(b boundary) {
	c.Helper()
	gone := c.Lab.Host(c.hosts[0].Version) // never starts, so that there is a member to remove
	c.n.Port(gone)                         // refuses connections
	c.hosts[0].Add(gone.PeerURL())
	fresh := c.Lab.Host(c.hosts[0].Version)
	first := c.killedAt(fresh, b)
	c.WantQuorum(c.hosts...)
	c.count(first, fresh, gone)
	if first.Code >= 0 && first.Code != 75 { // the run sends no such packet
		c.Want(first, 0, "join-listed")
	}

	if c.sameHost {
		// Packets that the kernel still sends for the dead process also arrive.
		c.n.Inspect(c.n.Port(fresh), nil)
	} else {
		c.ExpireMembershipLock(c.hosts[0])
		fresh = c.Lab.Host(fresh.Version)
	}

	c.Want(c.joined(fresh), 0, "join-listed")
	c.allSent(fresh)
	c.checkAndRemove(fresh, b)
}

// allSent waits until the kernel has sent all data of the killed run, which takes seconds. In production, the
// membership lock blocks other changes during that time. Only this test removes a member that was just added.
func (c *crash) allSent(h *cluster.Host) {
	c.Helper()
	c.Lab.WaitFor("the kernel to send all data", func(context.Context) error {
		n, err := c.n.Port(h).Sending()
		if err == nil && n > 0 {
			err = fmt.Errorf("%d connections of %s have data to send", n, h.Name)
		}
		return err
	})
}

func (c *crash) join(h *cluster.Host) *cluster.Running {
	c.Helper()
	return c.Start(h, scenario.EndpointsFlag(c.hosts), "-discovery=", "-dead-after=1s") // without a target size
}

// joined retries after exit code 75, as systemd does, because elections are frequent on
// a busy machine.
func (c *crash) joined(h *cluster.Host) (r cluster.Result) {
	c.Helper()
	for range 5 {
		if r = c.join(h).Wait(); r.Code != 75 {
			break
		}
	}
	return r
}

// killedAt runs elastic-etcd and kills it at a boundary.
func (c *crash) killedAt(h *cluster.Host, b boundary) cluster.Result {
	c.Helper()
	ready := make(chan struct{})
	var run *cluster.Running
	wanted, passed := packet(b.request, h.Version), -1
	c.n.Inspect(c.n.Port(h), func(payload []byte) bool {
		if passed < 0 && !bytes.Contains(payload, wanted) {
			return true
		}
		if passed++; passed >= b.after {
			<-ready
			_ = syscall.Kill(run.Pid(), syscall.SIGKILL)
		}
		return passed < b.after || passed == b.after && b.arrive
	})

	run = c.join(h)
	close(ready)
	return run.Wait()
}

func (c *crash) count(r cluster.Result, fresh, gone *cluster.Host) {
	c.Helper()
	list := c.hosts[0].Membership()
	_, old := list.Of(gone)
	_, listed := list.Of(fresh)
	switch {
	case r.Code >= 0:
		return
	case listed:
		c.added++
	case !old:
		c.removed++
	}

	c.killed++
}

// checkAndRemove checks the member list, and removes the new member again.
func (c *crash) checkAndRemove(fresh *cluster.Host, b boundary) {
	c.Helper()
	list := c.hosts[0].Membership()
	m, listed := list.Of(fresh)
	if !listed || len(list.Members) != 3 {
		c.Fatalf("after %+v the members are %+v", b, list.Members)
	}
	c.WantQuorum(c.hosts...)
	c.hosts[0].Remove(m.ID)
	c.ExpireMembershipLock(c.hosts[0])
}
