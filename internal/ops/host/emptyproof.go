package host

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/ops/peerport"
	"github.com/sttts/elastic-etcd/joiner"
)

// proofExchange is the state of this host's joiner.ProofExchange.
type proofExchange struct {
	prover peerport.Prover
	others []string // whom the next observation asks
}

// updateProofOffer opens or closes the peer port, as a decision allows. A dry run asks for proofs too, but gives none,
// because no etcd starts after it.
func (h *Host) updateProofOffer(d joiner.Decision) {
	exchange, takesPart := d.ProofExchange()
	h.proofs.others = exchange.Others
	if !takesPart || !h.decidesStart {
		h.proofs.prover.Withdraw()
		return
	}

	if err := h.proofs.prover.Offer(exchange.Own, h.Settings.SigningKeys(), d.Policy.PeerURLs); err != nil {
		h.warnOnce("proof", fmt.Sprintf("this host cannot prove to the others that it has no data, so they wait for --dead-after: %v", err))
	}
}

// startAskingProofs collects the proofs of the other initial members in the background, while the members are probed.
func (h *Host) startAskingProofs(ctx context.Context) <-chan []joiner.EmptyHost {
	found := make(chan []joiner.EmptyHost, 1)
	if len(h.proofs.others) == 0 {
		close(found)
		return found
	}

	go func() {
		var hosts []joiner.EmptyHost
		for _, proof := range peerport.AskProofs(ctx, h.Settings.SigningKeys(), h.proofs.others) {
			hosts = append(hosts, proof.Host)
		}
		found <- hosts
	}()

	return found
}

// recordBootstrap writes the bootstrap record, and frees the peer port for etcd. With --bootstrap-when-empty, the
// record replaces no proof, so the exchange goes on until Run has its result.
func (h *Host) recordBootstrap(ctx context.Context, own joiner.Entry) error {
	if err := h.writeBootstrapRecord(own); err != nil {
		return err
	}
	if !h.Settings.Policy.WhenEmpty {
		h.proofs.prover.Finish(ctx, h.proofs.others)
	}
	return nil
}
