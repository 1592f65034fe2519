package scenario

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/history"
)

// FillDatabase writes values of valueSize bytes until inUse bytes of the database are in use.
func FillDatabase(b testing.TB, h *cluster.Host, valueSize int, inUse int64) {
	c := h.Client()
	value := strings.Repeat("x", valueSize)
	for n := 0; ; n++ {
		puts := make([]clientv3.Op, 128) // the most that etcd accepts in one transaction
		for i := range puts {
			puts[i] = clientv3.OpPut(fmt.Sprint("/data/", n, "/", i), value)
		}
		if _, err := c.Txn(b.Context()).Then(puts...).Commit(); err != nil {
			b.Fatal(err)
		}
		if status, err := c.Status(b.Context(), h.ClientURL()); err == nil && status.DbSizeInUse >= inUse {
			return
		}
	}
}

// Load is a client that reads and writes continuously. Each new connection goes to a random host.
type Load struct {
	*history.Client
	s *Scenario

	mu    sync.Mutex
	hosts []*cluster.Host
}

// StartLoad starts a Load on these hosts. It stops at the end of the test at the latest.
func (s *Scenario) StartLoad(hosts []*cluster.Host) *Load {
	l := &Load{s: s}
	l.Use(hosts)
	l.Client = history.Start(l.dial)
	s.Cleanup(l.Stop)
	return l
}

// Use sets the hosts to connect to.
func (l *Load) Use(hosts []*cluster.Host) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hosts = slices.Clone(hosts)
}

func (l *Load) dial() (history.Store, error) {
	l.mu.Lock()
	h := l.hosts[rand.IntN(len(l.hosts))]
	l.mu.Unlock()
	return h.Store()
}

// MinOperations is how many operations a client must complete before its history is meaningful.
const MinOperations = 20

// Verify stops the client, and checks that its history is linearizable and that all hosts have the same data.
func (l *Load) Verify(hosts ...*cluster.Host) {
	l.s.Helper()
	l.s.Lab.WaitFor("enough operations", func(context.Context) error {
		if answered, _ := l.Counts(); answered < MinOperations {
			return fmt.Errorf("%d were answered", answered)
		}
		return nil
	})

	if err := l.Check(l.s.TempDir()); err != nil {
		l.s.Fatal(err)
	}

	answered, unknown := l.Counts()
	l.s.Lab.WaitSame(hosts...)
	l.s.Logf("history: %d operations, and %d with an unknown outcome", answered, unknown)
}
