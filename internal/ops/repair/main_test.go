package repair

import (
	"os"
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/isolated"
)

func TestMain(m *testing.M) { os.Exit(isolated.Run(m)) }
