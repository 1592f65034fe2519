package setup

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

func TestScreenNamesFrequentSnapshots(t *testing.T) {
	for every, want := range map[string]string{"": "Frequent and daily", "10s": "Frequent and daily", "off": "a snapshot every day"} {
		h := newHost(t)
		req := h.request()
		if every != "" {
			req = req.with("snapshot-every", every)
		}

		report, err := h.run(req)
		h.must(err)
		if got := (screen.Terminal{Width: 80}).Render(report); !strings.Contains(got, want) {
			t.Errorf("--snapshot-every=%s: the screen lacks %q:\n%s", every, want, got)
		}
	}
}
