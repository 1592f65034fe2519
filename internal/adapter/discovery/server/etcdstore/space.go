package etcdstore

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
)

const (
	// spaceCacheTime is how long the result of a check is reused. It is short because clients that
	// create many tokens can grow the database by several megabytes per second.
	spaceCacheTime = 2 * time.Second

	// statusTimeout limits a check, because a client is waiting for it.
	statusTimeout = time.Second

	// quotaPercent is the percentage of the database quota at which the store stops creating tokens
	// in an etcd. If the quota were exhausted, etcd would also reject initial members, and the
	// writes of its other users.
	quotaPercent = 80
)

// spaceChecker checks whether etcd has enough space for new tokens and later registrations.
type spaceChecker struct {
	endpoints []string
	status    func(ctx context.Context, endpoint string) (*clientv3.StatusResponse, error)
	limit     int64 // in bytes, if the etcd reports no quota; 0 = no limit

	mu   sync.Mutex
	at   time.Time
	last spaceStatus // the combined result of all members at that time
}

// effectiveLimit returns the size limit according to the last check, or 0 if there is no limit.
func (c *spaceChecker) effectiveLimit() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last.limit > 0 {
		return c.last.limit
	}
	return c.limit
}

// size returns the size of the largest member's database, and the size limit.
func (c *spaceChecker) size(ctx context.Context) (used, limit int64) {
	_ = c.check(ctx) // only refreshes c.last: the size is valid even if the store is full
	limit = c.effectiveLimit()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last.used, limit
}

// check returns ErrNoRoom if the store is full. If no member responds, it returns nil, and leaves
// it to the write itself to fail.
func (c *spaceChecker) check(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.at) > spaceCacheTime {
		c.last = c.queryMembers(ctx)
		c.at = time.Now()
	}
	return c.last.full
}

// queryMembers checks all members, because their databases differ in size, and the first one that
// is full stops all writes.
func (c *spaceChecker) queryMembers(ctx context.Context) (all spaceStatus) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), statusTimeout) // other requests use the result, too
	defer cancel()
	results := make(chan spaceStatus, len(c.endpoints))
	for _, endpoint := range c.endpoints {
		go func() {
			resp, err := c.status(ctx, endpoint)
			if err != nil {
				resp = &clientv3.StatusResponse{}
			}
			results <- c.evaluate(resp)
		}()
	}

	for range c.endpoints {
		v := <-results
		if v.full != nil {
			all.full = v.full
		}
		lowest := all.limit == 0 || v.limit < all.limit
		if v.limit > 0 && lowest {
			all.limit = v.limit
		}
		all.used = max(all.used, v.used)
	}

	return all
}

// spaceStatus is the result of checking one member: its size limit (0 for none), the size of its
// database, and an error if it is full.
type spaceStatus struct {
	limit, used int64
	full        error
}

func (c *spaceChecker) evaluate(resp *clientv3.StatusResponse) spaceStatus {
	const mb = 1 << 20
	limit := c.limit
	why := "the limit"
	if resp.DbSizeQuota > 0 { // etcd 3.6 and later
		limit, why = resp.DbSizeQuota*quotaPercent/100, fmt.Sprintf("%d%% of its quota", quotaPercent)
	}

	switch {
	case slices.ContainsFunc(resp.Errors, func(s string) bool { return strings.Contains(s, "NOSPACE") }):
		return spaceStatus{limit, resp.DbSize, fmt.Errorf("%w: %w: etcd has raised the alarm NOSPACE", server.ErrNoRoom, server.ErrNoSpace)}
	case limit > 0 && resp.DbSize >= limit:
		return spaceStatus{limit, resp.DbSize, fmt.Errorf("%w: the size of etcd's database is %d MB, and %s is %d MB",
			server.ErrNoRoom, resp.DbSize/mb, why, limit/mb)}
	}

	return spaceStatus{limit, resp.DbSize, nil}
}
