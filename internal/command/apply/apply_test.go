package apply

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestGateMakesSystemdRetryOnlyWhatMayPass(t *testing.T) {
	for code, want := range map[int]int{joiner.ExitNotNow: exit.CodeGate, joiner.ExitNeedsHuman: joiner.ExitNeedsHuman} {
		c := Command{Unit: etcdunit.ApplyOptions{IsGate: true}}
		if got := exit.Code(c.ForSystemd(t.Context(), exit.Silently(code))); got != want {
			t.Errorf("exit status %d becomes %d, want %d", code, got, want)
		}
	}
}
