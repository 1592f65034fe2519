package start

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/ops/peerport"
	"github.com/sttts/elastic-etcd/joiner"
)

// proofExchange is the state of this host's joiner.ProofExchange.
//
// Initial members that have a secret prove to each other, on their peer ports, that they have no data. They can then
// bootstrap without watching for --dead-after whether a member with data comes back.
type proofExchange struct {
	prover peerport.Prover
	others []string // the peer URLs that an observation asks
}

// updateProofExchange sets whom the next observation asks, and opens or closes the peer port, as a decision allows.
func (st *Start) updateProofExchange(d joiner.Decision) {
	exchange, takesPart := d.ProofExchange()
	st.proofs.others = exchange.Others
	if !takesPart || st.isDryRun {
		st.proofs.prover.Withdraw()
		return
	}

	if err := st.proofs.prover.Offer(exchange.Own, st.host.Settings().SigningKeys(), d.Policy.PeerURLs); err != nil {
		st.host.WarnOnce("proof", fmt.Sprintf("this host cannot prove to the others that it has no data, so they wait for --dead-after: %v", err))
	}
}

// startAskingProofs collects the proofs of the other initial members in the background, while the members are probed.
func (st *Start) startAskingProofs(ctx context.Context) <-chan []joiner.EmptyHost {
	found := make(chan []joiner.EmptyHost, 1)
	if len(st.proofs.others) == 0 {
		close(found)
		return found
	}

	go func() {
		var hosts []joiner.EmptyHost
		for _, proof := range peerport.AskProofs(ctx, st.host.Settings().SigningKeys(), st.proofs.others) {
			hosts = append(hosts, proof.Host)
		}
		found <- hosts
	}()

	return found
}
