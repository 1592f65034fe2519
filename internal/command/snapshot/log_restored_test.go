package snapshot

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/testenv/emulator"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

func TestLogOffersNoUndoThatIsDone(t *testing.T) {
	for write, wantsOffer := range map[string]bool{"/a=old": false, "/a=default": true, "/b=old": true} {
		h := newHistory(t, ownID)
		h.Write("/a=old")
		h.Write("/a")
		h.Write(write)

		window := emulator.Open(t)
		console := screen.Open(window.File, environ.Vars{"TERM=xterm"})
		l := h.log("/")
		l.Logger, _ = logging.New(logging.Options{}, console)
		if err := l.OfCatalog(t.Context(), h.catalog(), snapcatalog.Query{}); err != nil {
			t.Fatal(err)
		}

		console.Close()
		if got := window.Received(); strings.Contains(got, "elastic-etcd restore") != wantsOffer {
			t.Errorf("after the put of %s, the terminal shows %q; want an offer: %t", write, got, wantsOffer)
		}
	}
}
