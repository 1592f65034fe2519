package resolve

import (
	"os"
	"testing"

	"github.com/sttts/elastic-etcd/internal/isolated"
)

func TestMain(m *testing.M) { os.Exit(isolated.Run(m)) }
