package apply

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/hookunits"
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

// unresponsiveManager is a systemd that no longer answers.
type unresponsiveManager struct{ etcdunit.Manager }

func (unresponsiveManager) Unit(context.Context, string) (generator.Unit, error) {
	return generator.Unit{}, errors.New("no reply")
}

func (unresponsiveManager) Close() {}

func TestCloseUnitWarnsIfItCannotStartTimers(t *testing.T) {
	var out strings.Builder
	c := Command{Log: logrus.New(), timers: &hookunits.Installation{}}
	c.Log.SetOutput(&out)
	c.CloseUnit(t.Context(), &etcdunit.Target{Manager: unresponsiveManager{}})
	if want := noTimers + ": no reply"; !strings.Contains(out.String(), want) {
		t.Errorf("the log is %q, want %q", out.String(), want)
	}
}
