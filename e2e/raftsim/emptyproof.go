package raftsim

import (
	"slices"
	"strconv"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/emptyproof"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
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
	wasClosed := port.offer == nil
	port.offer = nil
	if takesPart && !port.hasYielded && h.ctx.Err() == nil {
		port.offer = &emptyproof.Proof{Host: exchange.Own, Waiting: true}
	}
	if wasClosed && port.offer != nil {
		h.c.proofChanges++
	}
}

// showTokens replaces the tokens in the proof of this host, which has synced them to its disk.
func (h *host) showTokens(tokens []string) {
	if offer := h.ownProofPort().offer; offer != nil {
		offer.Host.Tokens = tokens
		h.c.proofChanges++
	}
}

// endProofOffer is the exit of the process.
func (h *host) endProofOffer() {
	h.provers = nil
	port := h.ownProofPort()
	*port = proofPort{overheard: port.overheard}
}

// proofKeys returns the keys that sign this host's proofs. A host without a secret has none.
func (h *host) proofKeys() signed.Keys {
	if !h.policy.HasSecret {
		return nil
	}
	return signingKeys
}

// lostProofPercent of the answers do not arrive.
const lostProofPercent = 5

// addProofs adds the valid proofs of the other hosts to an observation. They arrive one by one, so each may be outdated
// by the time of the decision.
func (h *host) addProofs(o *joiner.Observation) {
	others := h.provers
	if o.Disk.Unformed && h.hasList {
		others = o.HostsToAskAboutBootstrap()
	}

	h.provedBy = nil
	for _, i := range h.c.random.Perm(len(others)) {
		h.pause(time.Duration(h.c.random.IntN(60)) * time.Millisecond)
		for _, proof := range h.askProof(others[i]) {
			o.EmptyHosts = append(o.EmptyHosts, proof.Host)
		}
	}
	o.Seed, o.AskedForClaim = h.seed, h.ownProofPort().hasYielded
}

// askProof returns the valid proofs that come from a peer URL. If its host gives none, an attacker answers: it replays
// the last answer of that host, and relays the request to the asking host.
func (h *host) askProof(url string) (proofs []emptyproof.Proof) {
	h.c.lastNonce++
	nonce, keys, port := strconv.Itoa(h.c.lastNonce), h.proofKeys(), h.c.proofPortAt(url)

	var answers [][]byte
	switch {
	case port.offer == nil || !h.c.canConnect(h.policy.PeerURLs[0], url):
		answers = [][]byte{port.overheard, h.ownProofPort().answer(keys, nonce)}
	case h.c.random.IntN(100) >= lostProofPercent:
		answers = [][]byte{port.answer(keys, nonce)}
		h.provedBy = append(h.provedBy, provedHost{url, port.offer.Host.List})
	}

	for _, answer := range answers {
		if proof, valid := emptyproof.Verify(keys, nonce, answer); valid {
			proofs = append(proofs, proof)
		}
	}
	return proofs
}

func (p *proofPort) answer(keys signed.Keys, nonce string) []byte {
	if p.offer == nil {
		return nil
	}

	proof := *p.offer
	proof.Nonce = nonce
	p.overheard = proof.Sign(keys)
	return p.overheard
}

// maxLinger is how long a host that has decided to bootstrap goes on giving its proof, as in package peerport.
const maxLinger = 5 * time.Second

// finishProofOffer keeps the port open for a limited time, while other hosts with the same token wait for the proof. A
// host whose answer is lost counts as one that does not wait.
func (h *host) finishProofOffer() {
	port := h.ownProofPort()
	if port.offer == nil {
		return
	}

	port.offer.Waiting = false
	token := port.offer.Host.LatestToken()
	isWaiting := func(url string) bool {
		offer := h.c.proofPortAt(url).offer
		answers := offer != nil && h.c.canConnect(h.policy.PeerURLs[0], url)
		return answers && offer.Waiting && offer.Host.LatestToken() == token && h.c.random.IntN(100) >= lostProofPercent
	}
	if slices.ContainsFunc(h.provers, isWaiting) {
		h.waitUntil(maxLinger, func() bool { return !slices.ContainsFunc(h.provers, isWaiting) })
	}
	port.offer = nil
}
