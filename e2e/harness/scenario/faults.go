package scenario

import (
	"context"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/netns"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// ExpireMembershipLock deletes the key of the membership lock, as if its lease had expired.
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

// NewWithNetwork is like New, but the hosts are on a network into which the test can inject faults.
func NewWithNetwork(t *testing.T, size int) (*Scenario, *cluster.Net) {
	t.Helper()
	netns.Need(t)
	slots.Parallel(t)
	n := cluster.NewNet(t)
	return NewIn(t, n.Lab, size), n
}

// NeedDisks skips the test if this machine cannot create the file systems for disk faults.
func NeedDisks(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("mkfs.ext4"); err != nil {
		t.Skipf("NOT TESTED: a disk with faults needs mkfs.ext4: %v", err)
	}
}

// IsLongChaosRun reports whether ChaosRoundsEnv is set, as it is by "make chaos".
func IsLongChaosRun() bool { return os.Getenv(ChaosRoundsEnv) != "" }

// ChaosRoundsEnv names the variable that sets the number of rounds of a long chaos run.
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

// ChaosSeedEnv names the variable that sets the random seed, to repeat a round.
const ChaosSeedEnv = "ELASTIC_ETCD_CHAOS_SEED"

// IntFromEnv returns the number in an environment variable. The test fails if there is none.
func IntFromEnv(t *testing.T, variable string) int {
	t.Helper()
	n, err := strconv.Atoi(os.Getenv(variable))
	if err != nil {
		t.Fatalf("%s: %v", variable, err)
	}
	return n
}

// SetLinks sets the quality of the links between h and each other host, in both directions.
func SetLinks(n *cluster.Net, h *cluster.Host, hosts []*cluster.Host, how netns.Link) {
	for _, other := range Without(hosts, h) {
		n.Both(n.Port(h), n.Port(other), how)
	}
}

// IntFromEnvOr is like IntFromEnv, but returns usual if the variable is not set.
func IntFromEnvOr(t *testing.T, variable string, usual int) int {
	t.Helper()
	if os.Getenv(variable) == "" {
		return usual
	}
	return IntFromEnv(t, variable)
}

// ChaosSeed returns the seed in ChaosSeedEnv. Without one, only a long run gets a new seed each time.
func ChaosSeed(t *testing.T, isLong bool) uint64 {
	t.Helper()
	usual := 1
	if isLong {
		usual = int(time.Now().UnixNano() % 1e6)
	}
	return uint64(IntFromEnvOr(t, ChaosSeedEnv, usual))
}

// ByExtent returns how often a test repeats its story: more often in the weekly run, which has all versions.
func ByExtent(usual, weekly int) int {
	if etcds.All() {
		return weekly
	}
	return usual
}
