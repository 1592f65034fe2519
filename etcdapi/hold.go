package etcdapi

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// A host releases its hold when it starts etcd again. It cannot if the cluster has no quorum then, if
// it has no user, or if etcd is started in another way. So a hold also records when the process of
// that etcd began, and is over once another process answers.

// startedAt finds that time in /metrics, in seconds since 1970.
var startedAt = regexp.MustCompile(`(?m)^process_start_time_seconds (\S+)$`)

// processStart returns when the etcd of a member was started, in milliseconds since 1970 by the clock
// of its host, or zero if that is unknown.
func (a *API) processStart(ctx context.Context, members []joiner.Member, id joiner.ID) int64 {
	ctx, cancel := a.bounded(ctx)
	defer cancel()
	m, _ := memberOf(members, id)
	ask := func(ctx context.Context, url string) int64 {
		r, _ := get(ctx, a.client, url+"/metrics") // without an answer, the time is unknown
		return parseProcessStart(r.body, id)
	}
	for started := range askAll(ctx, a.progressURLs(m), ask) {
		if started != 0 {
			return started
		}
	}
	return 0
}

// parseProcessStart ignores the metrics of another member, as behind a proxy. etcd 2.3 does not name
// its member there.
func parseProcessStart(metrics []byte, id joiner.ID) int64 {
	const server = "\netcd_server_id{"
	found := startedAt.FindSubmatch(metrics)
	if found == nil || bytes.Contains(metrics, []byte(server)) && !bytes.Contains(metrics, fmt.Appendf(nil, "%sserver_id=%q}", server, id)) {
		return 0
	}
	seconds, err := strconv.ParseFloat(string(found[1]), 64)
	if err != nil || !(0 < seconds && seconds < 1e12) {
		return 0
	}
	return int64(seconds * 1000)
}

// restartedSince reports whether an etcd with this start time is another one than that of a hold. The
// time derives from the boot time, which moves when the clock is set. So it must also be no earlier
// than the hold, but for the rounding of both.
func restartedSince(hold joiner.Intent, started int64) bool {
	return hold.Process != 0 && started != 0 && started != hold.Process && time.UnixMilli(started).After(hold.Since.Add(-2*time.Second))
}

// checkHold finds out whether a hold is over. Only commands that may let a host go need to know, and
// their Looks are thorough.
func (a *API) checkHold(ctx context.Context, b belief, hold *joiner.Intent) {
	if hold != nil && hold.Process != 0 && a.thorough {
		hold.Restarted = restartedSince(*hold, a.processStart(ctx, b.Members, hold.Member))
	}
}

// believedMembers returns the members of a cluster as the last Look found them.
func (a *API) believedMembers(cluster joiner.ID) []joiner.Member {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.believed[cluster].Members
}
