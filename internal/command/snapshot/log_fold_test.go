package snapshot

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

func TestTerminalFoldsRenewalsAndDeletions(t *testing.T) {
	h := newHistory(t, "000000000000000a")
	h.Write(fakekv.Object("Namespace", "namespaces/shop"))
	before := h.Write(fakekv.Object("ConfigMap", "configmaps/shop/prices"))
	h.Write(fakekv.Object("Namespace", "namespaces/shop", fakekv.Marked))
	h.Write("/registry/configmaps/")
	for range 50 {
		h.Write("/registry/leader=me")
	}
	h.Write("/registry/namespaces/")

	var out strings.Builder
	l := h.log("/registry/")
	l.Out = &out
	l.Screen = screen.Terminal{Width: 80}
	if err := l.OfCatalog(t.Context(), h.catalog(), snapcatalog.Query{}); err != nil {
		t.Fatal(err)
	}

	got := regexp.MustCompile(`(put|delete) .*`).FindAllString(out.String(), -1)
	want := []string{
		"put     /registry/namespaces/shop",
		"put     /registry/configmaps/shop/prices",
		fmt.Sprintf("put     /registry/leader  (50 writes since revision %d)", before+3),
		fmt.Sprintf("delete  /registry/namespaces/shop with 1 dependent  (undo with --at=%d)", before),
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
