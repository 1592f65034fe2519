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

// A host normally releases its restart lock when it starts etcd again. It cannot do so if the cluster has
// no quorum at that time, if the host has no etcd user, or if etcd is started without elastic-etcd. So the
// lock also records the start time of the etcd process that is about to stop, and counts as released as
// soon as a newer process answers.

// startedAt matches the start time of the process in /metrics, in seconds since 1970.
var startedAt = regexp.MustCompile(`(?m)^process_start_time_seconds (\S+)$`)

// processStart returns when the etcd of a member was started, in milliseconds since 1970 by the clock
// of its host, or zero if that is unknown.
func (a *API) processStart(ctx context.Context, members []joiner.Member, id joiner.ID) int64 {
	ctx, cancel := a.withProbeTimeout(ctx)
	defer cancel()
	m, _ := memberOf(members, id)
	ask := func(ctx context.Context, url string) int64 {
		r, _ := get(ctx, a.client, url+"/metrics") // without an answer, the time is unknown
		return parseProcessStart(r.body, id)
	}
	for started := range askAll(ctx, a.usableClientURLs(m), ask) {
		if started != 0 {
			return started
		}
	}
	return 0
}

// parseProcessStart returns zero if the metrics are those of another member, which can happen behind a
// proxy. etcd 2.3 does not include its member ID in the metrics.
func parseProcessStart(metrics []byte, id joiner.ID) int64 {
	const server = "\netcd_server_id{"
	found := startedAt.FindSubmatch(metrics)
	isOtherMember := bytes.Contains(metrics, []byte(server)) && !bytes.Contains(metrics, fmt.Appendf(nil, "%sserver_id=%q}", server, id))
	if found == nil || isOtherMember {
		return 0
	}
	seconds, err := strconv.ParseFloat(string(found[1]), 64)
	plausible := 0 < seconds && seconds < 1e12
	if err != nil || !plausible {
		return 0
	}
	return int64(seconds * 1000)
}

// restartedSince reports whether the etcd with this start time is a newer process than the one that a
// restart lock records. A different start time alone does not prove that, because the reported time is
// derived from the boot time, which shifts when the clock is set. So the process must also have started
// after the lock was taken, allowing for the rounding of both times.
func restartedSince(lock joiner.Intent, started int64) bool {
	return lock.Process != 0 && started != 0 && started != lock.Process && time.UnixMilli(started).After(lock.Since.Add(-2*time.Second))
}

// checkRestartLock sets Restarted if the member that holds the restart lock has restarted. It does so only
// in a thorough Look, because only the commands that may allow a host to stop need this, and they all set
// Config.Thorough.
func (a *API) checkRestartLock(ctx context.Context, b acceptedList, lock *joiner.Intent) {
	if lock != nil && lock.Process != 0 && a.thorough {
		lock.Restarted = restartedSince(*lock, a.processStart(ctx, b.Members, lock.Member))
	}
}

// acceptedMembers returns the members of a cluster as the last Look found them.
func (a *API) acceptedMembers(cluster joiner.ID) []joiner.Member {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.accepted[cluster].Members
}
