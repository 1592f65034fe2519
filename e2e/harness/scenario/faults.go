package scenario

import (
	"context"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/netns"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// ExpireMembershipLock deletes the intent, like the end of its lease.
func (s *Scenario) ExpireMembershipLock(h *cluster.Host) {
	s.Helper()
	const key = "_elastic-etcd/intent"
	s.Lab.WaitFor("the intent to be deleted", func(ctx context.Context) error {
		if !strings.HasPrefix(h.Version, "2.") {
			_, err := h.Client().Delete(ctx, key)
			return err
		}
		req, err := http.NewRequestWithContext(ctx, http.MethodDelete, h.ClientURL()+"/v2/keys/"+key, nil)
		if err != nil {
			return err
		}
		res, err := http.DefaultClient.Do(req)
		if err == nil {
			res.Body.Close()
		}
		return err
	})
}

// NewWithNetwork creates a site on a network with faults.
func NewWithNetwork(t *testing.T, size int) (*Scenario, *cluster.Net) {
	t.Helper()
	netns.Need(t)
	slots.Parallel(t)
	n := cluster.NewNet(t)
	return NewIn(t, n.Lab, size), n
}

func NeedDisks(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("mkfs.ext4"); err != nil {
		t.Skipf("NOT TESTED: a disk with faults needs mkfs.ext4: %v", err)
	}
}

// IsLongChaosRun reports whether this is "make chaos".
func IsLongChaosRun() bool { return os.Getenv(ChaosRoundsEnv) != "" }

const ChaosRoundsEnv = "ELASTIC_ETCD_CHAOS_ROUNDS"

// PickVictim returns the leader or a follower, and the other hosts.
func (s *Scenario) PickVictim(hosts []*cluster.Host, leader bool) (*cluster.Host, []*cluster.Host) {
	s.Helper()
	h := s.Lab.WaitLeader(hosts...)
	if !leader {
		h = Without(hosts, h)[0]
	}
	return h, Without(hosts, h)
}

const ChaosSeedEnv = "ELASTIC_ETCD_CHAOS_SEED"

func IntFromEnv(t *testing.T, variable string) int {
	t.Helper()
	n, err := strconv.Atoi(os.Getenv(variable))
	if err != nil {
		t.Fatalf("%s: %v", variable, err)
	}
	return n
}

// SetLinks sets the links of a host to the other members.
func SetLinks(n *cluster.Net, h *cluster.Host, hosts []*cluster.Host, how netns.Link) {
	for _, other := range Without(hosts, h) {
		n.Both(n.Port(h), n.Port(other), how)
	}
}
