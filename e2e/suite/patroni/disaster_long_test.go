//go:build long

package patroni

import (
	"fmt"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// allStories has each pair of values of fate, version, fresh, failsafe, and synchronous mode on or off. Then come the pauses.
var allStories = []story{
	{fate: keepRunning, version: 3, failsafe: true, sync: "true"},
	{fate: keepRunning, version: 4, fresh: true},
	{fate: staleFirst, version: 3, fresh: true, failsafe: true},
	{fate: staleFirst, version: 4, sync: "quorum"},
	{fate: newestFirst, version: 3},
	{fate: newestFirst, version: 4, fresh: true, failsafe: true, sync: "true"},
	{fate: slow, version: 3, fresh: true, sync: "true"},
	{fate: slow, version: 4, failsafe: true},
	{fate: oneIsGone, version: 3, sync: "true"},
	{fate: oneIsGone, version: 4, fresh: true, failsafe: true},
	{fate: tagged, version: 3, fresh: true},
	{fate: tagged, version: 4, failsafe: true, sync: "true"},

	{fate: keepRunning, version: 3, fresh: true, paused: true},
	{fate: keepRunning, version: 4, failsafe: true, sync: "quorum", paused: true},
	{fate: staleFirst, version: 3, failsafe: true, paused: true},
	{fate: staleFirst, version: 4, paused: true},
}

func TestNoRowLostInAnyStory(t *testing.T) {
	slots.Parallel(t)
	for i, stories := range slices.Collect(slices.Chunk(allStories, 4)) {
		t.Run(fmt.Sprint("restore-", i), func(t *testing.T) { play(t, false, stories...) })
		t.Run(fmt.Sprint("recovery-", i), func(t *testing.T) { play(t, true, stories...) })
	}
}
