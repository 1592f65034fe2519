package raftsim

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/emptyproof"
	"github.com/sttts/elastic-etcd/joiner"
)

// proofPort is the peer port of a host while no etcd has it (peerport.Prover).
type proofPort struct {
	offer      *emptyproof.Proof // nil while the port is closed
	hasYielded bool
	overheard  []byte // its last answer, which an attacker replays while the port is closed
}

func (c *Cluster) proofPortAt(url string) *proofPort { return &c.proofPorts[hostNumber(url)] }

func (h *host) ownProofPort() *proofPort { return h.c.proofPortAt(h.policy.PeerURLs[0]) }

// askForClaim does to the port what a restore does.
func (p *proofPort) askForClaim() {
	p.hasYielded = p.hasYielded || p.offer != nil
	p.offer = nil
}

// updateProofOffer opens or closes the port of this host, as a decision allows.
func (h *host) updateProofOffer(d joiner.Decision) {
	exchange, takesPart := d.ProofExchange()
	h.provers = exchange.Others

	port := h.ownProofPort()
	port.offer = nil
	if takesPart && !port.hasYielded && h.ctx.Err() == nil {
		port.offer = &emptyproof.Proof{Host: exchange.Own, Waiting: true}
	}
}

// endProofOffer is the exit of the process.
func (h *host) endProofOffer() {
	h.provers = nil
	port := h.ownProofPort()
	*port = proofPort{overheard: port.overheard}
}

// askProofs returns the valid proofs of the other initial members. An attacker answers for each host that gives none: it
// replays the last answer of that host, and relays the request to the asking host.
func (h *host) askProofs() (proofs []emptyproof.Proof) {
	for _, url := range h.provers {
		h.c.lastNonce++
		nonce := strconv.Itoa(h.c.lastNonce)
		port := h.c.proofPortAt(url)

		var answers [][]byte
		if port.offer != nil && h.c.canConnect(h.policy.PeerURLs[0], url) {
			answers = [][]byte{port.answer(nonce)}
		} else {
			answers = [][]byte{port.overheard, h.ownProofPort().answer(nonce)}
		}
		for _, answer := range answers {
			if proof, valid := emptyproof.Verify(signingKeys, nonce, answer); valid {
				proofs = append(proofs, proof)
			}
		}
	}

	return proofs
}

func (p *proofPort) answer(nonce string) []byte {
	if p.offer == nil {
		return nil
	}

	proof := *p.offer
	proof.Nonce = nonce
	p.overheard = proof.Sign(signingKeys)
	return p.overheard
}

// addProofs adds the proofs to an observation, and notes for checkSkippedWatch what was true at that moment.
func (h *host) addProofs(o *joiner.Observation) {
	for _, proof := range h.askProofs() {
		o.EmptyHosts = append(o.EmptyHosts, proof.Host)
	}
	o.AskedForClaim = h.ownProofPort().hasYielded
	if h.policy.WhenEmpty {
		h.reasonToWait = h.c.findReasonToWait()
	} else if h.hasOnlyList {
		h.reasonToWatch = h.findReasonToWatch(o.Discovery)
	}
}

// findReasonToWatch says why this host must watch the others in a list for all of --dead-after, or returns "".
func (h *host) findReasonToWatch(list joiner.Discovery) string {
	c := h.c
	for _, e := range list.Entries {
		_, url, _ := strings.Cut(e.Value, "=")
		switch {
		case url == h.policy.PeerURLs[0]:
		case c.serverAt(url) != nil:
			return url + " has data"
		case c.proofPortAt(url).offer == nil:
			return url + " is silent"
		case url == c.mislisted:
			return url + " has another list"
		}
	}

	return ""
}

// checkSkippedWatch checks a decision to bootstrap before the end of the watch.
func (h *host) checkSkippedWatch(d joiner.Decision) {
	o := d.Observation
	bootstraps := d.Plan.Reason == joiner.FounderRecord && len(o.Clusters) == 0
	if bootstraps && o.Elapsed < d.Policy.DeadAfter && h.reasonToWatch != "" {
		h.c.violation("%s bootstraps without the watch, although %s", d.Policy.Name, h.reasonToWatch)
	}
}

// finishProofOffer keeps the port open for a limited time, while other hosts wait for the proof.
func (h *host) finishProofOffer() {
	port := h.ownProofPort()
	if port.offer == nil {
		return
	}

	port.offer.Waiting = false
	isWaiting := func(url string) bool {
		offer := h.c.proofPortAt(url).offer
		return offer != nil && offer.Waiting
	}
	h.waitUntil(5*time.Second, func() bool { return !slices.ContainsFunc(h.provers, isWaiting) })
	port.offer = nil
}
