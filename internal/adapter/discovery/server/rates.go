package server

import (
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

const (
	// burstSeconds is how many seconds' worth of requests an address is allowed to send in one
	// burst. Many hosts boot simultaneously, for example after a power failure, and often share one
	// address.
	burstSeconds = 10

	// maxAddresses limits the size of each of the two maps of per-address limiters in rates, because
	// a single client may have many addresses.
	maxAddresses = 10000
)

// rates is a rate limiter with one token bucket per remote address. It keeps the buckets in two
// generations, and discards a bucket once it has been unused for long enough to be full again.
// Nothing is lost by that, because a new bucket starts full.
type rates struct {
	limit    rate.Limit
	burst    int
	fillTime time.Duration // time to fill an empty bucket

	mu           sync.Mutex
	fresh, older map[netip.Prefix]*rate.Limiter
	rotateAt     time.Time // time at which fresh becomes older
}

// newRates returns a limiter for perSecond requests per second, with the default burst. 0 means no
// limit.
func newRates(perSecond float64) *rates {
	return newBuckets(perSecond, max(1, int(burstSeconds*perSecond)))
}

// newBuckets is like newRates, but with the given burst.
func newBuckets(perSecond float64, burst int) *rates {
	if perSecond <= 0 {
		return &rates{}
	}
	return &rates{limit: rate.Limit(perSecond), burst: burst, fillTime: time.Duration(float64(burst) / perSecond * float64(time.Second))}
}

// allow reports whether an address may send one more request, and counts that request.
func (r *rates) allow(remote string, now time.Time) bool { return r.take(remote, now, 1) }

// take reports whether an address may do n more operations, and if so, deducts them from its
// bucket.
func (r *rates) take(remote string, now time.Time, n int) bool {
	if r.limit <= 0 {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.bucket(addressKey(remote), now).AllowN(now, min(n, r.burst))
}

func (r *rates) bucket(of netip.Prefix, now time.Time) *rate.Limiter {
	if now.After(r.rotateAt) || len(r.fresh) >= maxAddresses {
		r.fresh, r.older = map[netip.Prefix]*rate.Limiter{}, r.fresh
		r.rotateAt = now.Add(r.fillTime)
	}

	b := r.fresh[of]
	if b == nil {
		b = r.older[of]
	}

	if b == nil {
		b = rate.NewLimiter(r.limit, r.burst)
	}

	r.fresh[of] = b
	return b
}

// addressKey returns the key under which a remote address is limited: an IPv4 address, or the /64
// network of an IPv6 address, since a single host may own a whole /64. All other addresses, such as
// the path of a socket, share one key.
func addressKey(remote string) netip.Prefix {
	at, err := netip.ParseAddrPort(remote)
	if err != nil {
		return netip.Prefix{}
	}
	addr := at.Addr().Unmap().WithZone("")
	if addr.Is4() {
		return netip.PrefixFrom(addr, 32)
	}
	net, _ := addr.Prefix(64) // fails only for an invalid length
	return net
}
