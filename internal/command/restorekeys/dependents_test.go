package restorekeys

import (
	"path"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// deletingShop returns a site whose namespace is marked and empty, and the undo of that.
func deletingShop(t *testing.T) (s site, before string, undo *Restore) {
	s = newSite(t)
	s.Write(fakekv.Object("Namespace", "namespaces/shop"), fakekv.Object("Set", "sets/shop/db"),
		fakekv.Object("Claim", "claims/shop/data", `"ownerReferences":[{"uid":"db"}]`))
	before = s.State()

	undo = s.restoreAt(s.Write(fakekv.Object("Set", "sets/other/old")))
	undo.Keys = keyhistory.Spans{{Key: "/registry/namespaces/shop"}}
	undo.WithDependents = true

	s.Write(fakekv.Object("Namespace", "namespaces/shop", fakekv.Marked))
	s.Write("/registry/sets/", "/registry/claims/")
	return s, before, undo
}

func TestNamespaceComesBackAloneAndInOrder(t *testing.T) {
	s, before, r := deletingShop(t)
	s.Write("/registry/namespaces/")

	report := s.want(r, joiner.ExitDone, before)
	order := format.Join(writes(report.Changes), " ", func(c *Change) string { return path.Base(c.Text) })
	if want := "shop db data"; order != want {
		t.Errorf("the order is %q, want %q", order, want)
	}

	undo := s.undoOf(report)
	undo.Keys = r.Keys
	undo.WithDependents = true
	s.want(undo, joiner.ExitDone, "")
}

func TestRepetitionRestoresTheRest(t *testing.T) {
	s, before, r := deletingShop(t)
	s.Write(fakekv.Object("Namespace", "namespaces/shop"), fakekv.Object("Set", "sets/shop/db"))

	s.want(r, joiner.ExitDone, before)
}

func TestNothingIsRestoredDuringTheDeletion(t *testing.T) {
	s, _, r := deletingShop(t)
	s.want(r, joiner.ExitNotNow, s.State())
}

func TestMarkedNamespaceIsRefused(t *testing.T) {
	s, _, r := deletingShop(t)
	s.Write("/registry/namespaces/")

	r.Query.At.Revision++
	s.want(r, joiner.ExitNeedsHuman, "")
}
