package confwrite

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/rules/startblock"
)

// The sample is never rewritten. A host may be upgraded while its etcd is blocked.
func TestStoredBlockIsLifted(t *testing.T) {
	h := Host{Root: t.TempDir(), Target: &etcdunit.Target{Name: "etcd.service"}, Reload: func(context.Context) error { return nil }}
	if err := os.CopyFS(h.Root, os.DirFS("testdata/blocked-1")); err != nil {
		t.Fatal(err)
	}

	stored, err := os.ReadFile(h.path(startblock.Path(h.Target.Name)))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.HasSuffix(string(stored), "/"+generator.WiringName+"\n") {
		t.Errorf("the block waits for another file than the generator's %s:\n%s", generator.WiringName, stored)
	}

	if err := h.UnblockStart(t.Context()); err != nil {
		t.Fatal(err)
	}
	if h.isBlocked() {
		t.Error("the unit is still blocked")
	}
}
