package life

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
)

// haveAllPaused reports whether the current members lack checkpoints for so long that the restore window has a gap.
//
// That happens by chance: a boot delays a host's next frequent snapshot, a restart of etcd makes it miss one, and the
// host that had covered the pause may have left since.
func (l *life) haveAllPaused() bool {
	const rounding = 2 * time.Second // a host widens both ends of a gap to whole seconds

	var times []time.Time
	for _, h := range l.members {
		times = append(times, l.checkpointTimes(h)...)
	}
	slices.SortFunc(times, time.Time.Compare)

	var longest time.Duration
	for i := 1; i < len(times); i++ {
		longest = max(longest, times[i].Sub(times[i-1]))
	}

	l.Logf("the longest pause between the %d checkpoints of all members is %s", len(times), longest)
	return longest+rounding > snapring.MaxCheckpointAge
}

// checkpointTimes reads the manifests on a host's disk, because what the host publishes is under test.
func (l *life) checkpointTimes(h *host) (times []time.Time) {
	out := h.Shell("find /var/backups -path '*/frequent/*" + backup.ManifestSuffix + "' -exec cat {} +")
	for files := json.NewDecoder(strings.NewReader(out)); files.More(); {
		var signed struct{ Payload string }
		l.must(files.Decode(&signed))

		var manifest backup.Manifest
		l.must(json.Unmarshal([]byte(signed.Payload), &manifest))
		for _, c := range manifest.Checkpoints {
			times = append(times, c.Time)
		}
	}
	return times
}
