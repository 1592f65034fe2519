// Package peerport lets only one of several hosts start etcd on data that they have each restored.
//
// There is no cluster yet that could hold a lock, so the hosts use the one-bit algorithm for mutual exclusion of Burns and
// Lamport. A host publishes a claim on etcd's peer port, which is free, and open in every firewall. It withdraws the claim
// when it sees a better one, and starts etcd only if it sees no other claim while its own is published.
//
// The winner has to close the port before its etcd can open it. So a host must see no rival for QuietPeriod, which is much
// longer than that gap. etcd opens its ports before it loads the database, so the size of that does not matter.
//
// Before a bootstrap, hosts use the same port to prove that they have no data: see Prover.
package peerport

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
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

// Contest is the part that one host plays in the algorithm of the package comment.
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
	isPublished := true
	quietSince := time.Now()
	for {
		wasQuiet := time.Since(quietSince) >= QuietPeriod // before Look, whose answers may date from its beginning
		rivals, givesUp := c.Look(ctx)
		switch {
		case givesUp || ctx.Err() != nil:
			c.Withdraw()
			return false
		case slices.ContainsFunc(rivals, func(r Rival) bool { return r.Claim.outranks(c.Own) }):
			c.Withdraw()
			isPublished = false
			quietSince = time.Now()
		case len(rivals) > 0:
			quietSince = time.Now()
		case wasQuiet && isPublished:
			return true
		case wasQuiet: // the better host has not started
			c.Publish()
			isPublished = true
			quietSince = time.Now()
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

// Claim announces that a host is about to start etcd on restored data. It is not signed, because it can only make another
// host wait, and so can any server at that address that does not answer.
type Claim struct {
	Cluster  joiner.ID `json:"cluster"`  // the restored cluster
	Revision int64     `json:"revision"` // of the snapshot
}

// outranks prefers the newer snapshot. The cluster ID is random, and breaks a tie.
func (c Claim) outranks(other Claim) bool {
	return cmp.Or(cmp.Compare(c.Revision, other.Revision), cmp.Compare(c.Cluster, other.Cluster)) > 0
}

// Publisher serves a claim. The zero value serves none.
type Publisher struct{ ports listeners }

// Publish serves a claim at the peer URLs of this host. It fails if it can open none of their ports.
func (p *Publisher) Publish(c Claim, peerURLs []string) error {
	return p.ports.open(peerURLs, func(question string, conn io.ReadWriter) {
		if question == claimQuestion {
			_ = json.NewEncoder(conn).Encode(c) // the other host asks again
		}
	})
}

// Withdraw frees the ports.
func (p *Publisher) Withdraw() { p.ports.close() }

// Ask returns the claim at a peer URL, if there is one. A Prover answers with Yielding.
func Ask(ctx context.Context, peerURL string) (c Claim, found bool) {
	c, found = AskAll(ctx, []string{peerURL})[peerURL]
	return c, found
}

// AskAll is like Ask for several peer URLs at once. It returns the claims by their URLs.
func AskAll(ctx context.Context, peerURLs []string) map[string]Claim {
	claims := map[string]Claim{}
	for i, answer := range requestAll(ctx, peerURLs, claimQuestion) {
		var c Claim
		if err := json.Unmarshal(answer, &c); err == nil && c.Cluster != 0 {
			claims[peerURLs[i]] = c
		}
	}
	return claims
}
