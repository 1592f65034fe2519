package restore

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdutl"
	"github.com/sttts/elastic-etcd/internal/testenv/isolated"
)

func TestMain(m *testing.M) {
	isBuiltInEtcdutl := slices.Contains(os.Args, etcdutl.Command)
	if !isBuiltInEtcdutl {
		os.Exit(isolated.Run(m))
	}

	if err := etcdutl.Restore(os.Stdin, os.Stderr); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
