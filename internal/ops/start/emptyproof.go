package start

import (
	"context"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/peerport"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// proofExchange is the state of this host's joiner.ProofExchange: the listed hosts prove to each other, on their peer
// ports, that they have no data, and agree on a cluster token.
type proofExchange struct {
	seed   string // see joiner.Observation.Seed
	prover peerport.Prover
	others []string // the peer URLs that an observation asks
}

// updateProofExchange sets whom the next observation asks, and opens or closes the peer port, as a decision allows.
func (st *Start) updateProofExchange(d joiner.Decision) {
	exchange, takesPart := d.ProofExchange()
	st.proofs.others = exchange.Others
	if len(exchange.Others) == 0 || !takesPart || st.isDryRun {
		st.proofs.prover.Withdraw()
		return
	}

	s := st.host.Settings()
	if err := st.proofs.prover.Offer(exchange.Own, s.SigningKeys(), s.PeerPortURLs()); err != nil {
		st.host.WarnOnce("proof",
			fmt.Sprintf("this host cannot prove to the others that it has no data, so they do not bootstrap: %v", err))
	}
}

// startAskingProofs collects the proofs of the other initial members in the background, while the members are probed.
func (st *Start) startAskingProofs(ctx context.Context, o joiner.Observation) <-chan peerport.Answers {
	others := st.proofs.others
	if o.Disk.Unformed {
		others = o.HostsToAskAboutBootstrap()
	}

	found := make(chan peerport.Answers, 1)
	go func() { found <- st.proofs.prover.Ask(ctx, st.host.Settings().SigningKeys(), others) }()
	return found
}

// shortestPause limits the work that anyone who reaches the peer port can cause.
const shortestPause = 10 * time.Millisecond

// Wait implements joiner.World. While this host offers its proof, the wait ends as soon as another host has news.
func (st *Start) Wait(ctx context.Context, d time.Duration) bool {
	if len(st.proofs.others) == 0 {
		return st.World.Wait(ctx, d)
	}

	sleep.For(ctx, shortestPause)
	select {
	case <-ctx.Done():
	case <-st.proofs.prover.News():
	case <-time.After(d - shortestPause):
	}
	return ctx.Err() == nil
}
