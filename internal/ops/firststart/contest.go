// Package firststart lets only one of several hosts start etcd on data that they have each restored.
//
// There is no cluster yet that could hold a lock, so the hosts use the one-bit algorithm for mutual exclusion of Burns and
// Lamport. A host publishes a claim on etcd's peer port, which is free, and open in every firewall. It withdraws the claim
// when it sees a better one, and starts etcd only if it sees no other claim while its own is published.
//
// The winner has to close the port before its etcd can open it. So a host must see no rival for QuietPeriod, which is much
// longer than that gap. etcd opens its ports before it loads the database, so the size of that does not matter.
package firststart

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// QuietPeriod is how long a host must see no rival.
const QuietPeriod = 5 * time.Second

const pollInterval = 250 * time.Millisecond

// Rival is a server that is, or may be, about to serve restored data.
type Rival struct {
	URL   string
	Claim Claim // zero if it does not answer, like an etcd that is loading its database
}

// IsUnidentified reports whether a server accepts connections, but neither answers as an etcd nor denies access.
func IsUnidentified(s joiner.Sighting) bool { return s.Cluster == 0 && !s.Unreached && s.Denied == "" }

// Contest is the part of one host in the algorithm.
type Contest struct {
	Own Claim
	// Publish publishes Own, and Withdraw ends that.
	Publish, Withdraw func()
	// Look returns the current rivals, or reports that the host no longer wants to start on its data.
	Look func(context.Context) (rivals []Rival, givesUp bool)
}

// Win reports whether this host may start etcd. Its claim is then still published.
func (c Contest) Win(ctx context.Context) bool {
	c.Publish()
	isPublished, quietSince := true, time.Now()
	for {
		wasQuiet := time.Since(quietSince) >= QuietPeriod // before Look, whose answers may date from its beginning
		rivals, givesUp := c.Look(ctx)
		switch {
		case givesUp || ctx.Err() != nil:
			c.Withdraw()
			return false
		case slices.ContainsFunc(rivals, func(r Rival) bool { return r.Claim.outranks(c.Own) }):
			c.Withdraw()
			isPublished, quietSince = false, time.Now()
		case len(rivals) > 0:
			quietSince = time.Now()
		case wasQuiet && isPublished:
			return true
		case wasQuiet: // the better host has not started
			c.Publish()
			isPublished, quietSince = true, time.Now()
		}
		sleep.For(ctx, pollInterval)
	}
}

// AwaitStart waits until isStarting has been false for QuietPeriod, or until ctx is done.
func AwaitStart(ctx context.Context, isStarting func() bool) {
	for quietSince := time.Now(); ctx.Err() == nil && time.Since(quietSince) < QuietPeriod; {
		sleep.For(ctx, pollInterval)
		if isStarting() {
			quietSince = time.Now()
		}
	}
}

// Publisher serves a claim. The zero value serves none.
type Publisher struct{ listeners []net.Listener }

// Publish serves a claim at the peer URLs of this host. It fails if it can open none of their ports.
func (p *Publisher) Publish(c Claim, peerURLs []string) (failures error) {
	for _, u := range peerURLs {
		l, err := listen(u)
		if err != nil {
			failures = errors.Join(failures, err)
			continue
		}
		p.listeners = append(p.listeners, l)
		go c.serve(l)
	}
	if len(p.listeners) > 0 {
		return nil
	}
	return failures
}

// Withdraw frees the ports.
func (p *Publisher) Withdraw() {
	for _, l := range p.listeners {
		_ = l.Close()
	}
	p.listeners = nil
}
