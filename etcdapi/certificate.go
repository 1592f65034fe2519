package etcdapi

import (
	"crypto/tls"
	"time"

	"github.com/sttts/elastic-etcd/certfile"
)

// certificateExpiry returns when a server's certificate, or a CA in its chain, expires. If there are
// several valid chains, it uses the one that lasts longest. It returns zero for plain http.
func certificateExpiry(state *tls.ConnectionState) (ends time.Time) {
	if state == nil {
		return ends
	}
	for _, chain := range state.VerifiedChains {
		if end := certfile.Ends(chain); end.After(ends) {
			ends = end
		}
	}
	return ends
}

// earliest returns the earlier of two times. A zero time means unknown, and is ignored.
func earliest(a, b time.Time) time.Time {
	bIsEarlier := !b.IsZero() && b.Before(a)
	if a.IsZero() || bIsEarlier {
		return b
	}
	return a
}
