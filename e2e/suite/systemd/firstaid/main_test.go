package firstaid

import (
	"os"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/interrupt"
)

func TestMain(m *testing.M) {
	interrupt.Main()
	os.Exit(cluster.TestMain(m))
}
