package cluster

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// costs reports how much processor time the programs of a Lab used, so that the log of a slow test shows why
// it is slow.
func costs(processes []*Process) string {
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
		parts = append(parts, fmt.Sprintf("%s %.1f s in %d starts", name, used[name].Seconds(), starts[name]))
	}

	return "processor time: " + strings.Join(parts, ", ")
}
