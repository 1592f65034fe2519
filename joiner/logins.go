package joiner

import "time"

// LoginCount holds what the metrics of one member report about logins.
type LoginCount struct {
	Served float64 // logins since its start
	Uptime time.Duration
	Heap   int64 // in bytes
}

// KeptLogins estimates the memory that simple auth tokens take on each member. The zero value means
// that it is harmless or unknown.
type KeptLogins struct {
	TTL        time.Duration
	Bytes      int64
	BytesAtTTL int64 // if the logins continue at their current rate
}

const (
	loginBytes = 370
	// manyLoginBytes is reached after three days of one login a second.
	manyLoginBytes = 100 << 20
)

// EstimateLogins estimates the memory of the logins that have not expired. etcd has no metric for its tokens, but
// every login goes through the raft log, so each member keeps the tokens that any member has issued. A restart
// resets the counter of a member, which makes the estimate too low.
func EstimateLogins(counts []LoginCount, ttl time.Duration) KeptLogins {
	var kept, atTTL, heap float64
	for _, c := range counts {
		perTTL := c.Served * ttl.Seconds() / max(c.Uptime, time.Second).Seconds()
		kept += min(c.Served, perTTL) * loginBytes
		atTTL += perTTL * loginBytes
		heap = max(heap, float64(c.Heap))
	}
	// The members may be configured with a shorter TTL than this host assumes. Their heap is then smaller than the
	// estimate.
	if kept < manyLoginBytes || heap < kept/2 {
		return KeptLogins{}
	}
	const most = 1 << 60
	return KeptLogins{TTL: ttl, Bytes: int64(min(kept, most)), BytesAtTTL: int64(min(atTTL, most))}
}
