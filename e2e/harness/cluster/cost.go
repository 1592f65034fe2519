package cluster

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// namedT is a T that belongs to a test.
type namedT interface {
	T
	Name() string
}

// chargeProcessorTime charges the test's slot, and logs the time of each program, which shows why a test is slow.
func chargeProcessorTime(t namedT, processes []*Process) {
	starts := map[string]int{}
	used := map[string]time.Duration{}
	var names []string
	for _, p := range processes {
		name := filepath.Base(p.cmd.Path)
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
		starts[name]++
		if state := p.cmd.ProcessState; !p.Running() && state != nil {
			used[name] += state.UserTime() + state.SystemTime()
		}
	}

	var parts []string
	for _, name := range names {
		slots.Charge(t, used[name])
		parts = append(parts, fmt.Sprintf("%s %.1f s in %d starts", name, used[name].Seconds(), starts[name]))
	}

	t.Logf("processor time: %s", strings.Join(parts, ", "))
}
