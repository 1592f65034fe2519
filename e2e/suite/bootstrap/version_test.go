package bootstrap

import (
	"context"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

// TestBuiltVersion determines the version of etcd binaries when they cannot be executed. From 3.5 on, the version is in
// the build information of the binary.
func TestBuiltVersion(t *testing.T) {
	slots.Parallel(t)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, version := range etcds.Versions() {
		binary, err := etcds.Binary(version)
		if err != nil {
			t.Fatal(err)
		}
		built := version > "3.5" && boundedfile.AsNobody(binary) == nil
		v, err := etcdapi.LocalVersion(ended, binary)
		if built && (err != nil || v.String() != version) || !built && err == nil {
			t.Errorf("%s: got %s, %v", version, v, err)
		}
		if v, err := etcdapi.LocalVersion(t.Context(), binary); err != nil || !strings.HasPrefix(version, v.String()) {
			t.Errorf("%s: got %s, %v", version, v, err)
		}
	}
}
