package provisioning

import (
	"os"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

func TestMain(m *testing.M) { os.Exit(cluster.TestMain(withSite{m})) }

// withSite builds the web site before tests run in slots, because the compiler would take the processors away from their hosts.
type withSite struct{ tests *testing.M }

func (w withSite) Run() int {
	if os.Getenv(slots.CountEnv) != "" && os.Geteuid() == 0 {
		_, _ = siteDir() // the tests that need the site report an error, or skip
	}
	return w.tests.Run()
}
