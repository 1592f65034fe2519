package healing

import (
	"os"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

func TestMain(m *testing.M) { os.Exit(cluster.TestMain(m)) }
