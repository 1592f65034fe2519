package cli

import (
	"fmt"
	"sync"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestGate: --gate exits with status 255 if a retry may help, and keeps the original status if an
// operator is needed. systemd does not retry after an ExecCondition= that exits with a status below
// 255.
func TestGate(t *testing.T) {
	t.Parallel()
	foreign := []string{"-discovery=ftp://x/y"}
	var cases sync.WaitGroup
	for _, c := range []struct {
		flags []string
		code  int
	}{
		{nil, 75},
		{[]string{"--gate"}, exit.CodeGate},
		{append([]string{"--gate"}, foreign...), exit.CodeUsage},
	} {
		dir := t.TempDir()
		args := append([]string{"apply", "--no-reload", "--root=" + dir, "-name=n1", "-data-dir=" + dir + "/data", "-initial-advertise-peer-urls=http://127.9.9.1:1",
			"-discovery=" + deadDiscovery(t), "-timeout=300ms", "-dead-after=200ms", "-etcd-version=any"}, c.flags...)
		cases.Go(func() {
			if code, _, said := elastic(t, nil, args...); code != c.code {
				t.Errorf("%s: exit code %d, want %d: %s", c.flags, code, c.code, said)
			}
		})
	}

	cases.Wait()
}

func TestIsNotFinal(t *testing.T) {
	for code, want := range map[int]bool{joiner.ExitNotNow: true, exit.CodeUnexpected: true, joiner.ExitNeedsHuman: false, exit.CodeUsage: false} {
		if got := exit.Retryable(fmt.Errorf("wrapped: %w", exit.Silently(code))); got != want {
			t.Errorf("%d: %v", code, got)
		}
	}
	if exit.Retryable(nil) {
		t.Error("success is tried again")
	}
}
