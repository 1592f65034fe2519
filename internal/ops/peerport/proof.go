package peerport

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/emptyproof"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Yielding is the answer of a Prover that is asked for a claim. It has the form of a claim that every real one
// outranks. That is for earlier releases, which know no proofs, and refuse to restore if a peer port is open but has no
// claim.
var Yielding = Claim{Cluster: 1, Revision: -1}

const nonceSize = 16 // bytes

// Prover proves on the peer ports that this host has no data. The zero value proves nothing.
//
// Only a host that has data or is restoring asks for a claim, and an open port would keep it waiting. So a Prover that is
// asked for one yields: it closes its ports for good. Anyone can make it do that, which only delays the bootstrap.
type Prover struct {
	mu         sync.Mutex
	ports      listeners
	keys       signed.Keys
	proof      emptyproof.Proof // without a nonce
	hasYielded bool
}

// Offer serves proofs of own until Withdraw. It fails if it can open none of the ports.
func (p *Prover) Offer(own joiner.EmptyHost, keys signed.Keys, peerURLs []string) error {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.keys = keys
	p.proof = emptyproof.Proof{Host: own, Waiting: true}
	if p.hasYielded || len(p.ports) > 0 {
		return nil
	}
	return p.ports.open(peerURLs, p.answer)
}

// Withdraw frees the ports. No proof is signed afterwards, even for a connection that is still open.
func (p *Prover) Withdraw() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ports.close()
}

// HasYielded reports whether the Prover has been asked for a claim.
func (p *Prover) HasYielded() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.hasYielded
}

const (
	// maxLinger covers the pause of a waiting host and two of its observations, even if their probes time out.
	maxLinger      = 5 * time.Second
	lingerInterval = 50 * time.Millisecond
)

// Finish withdraws the proof once none of the other hosts is waiting for proofs any more, or after maxLinger. The last
// host to arrive gets all proofs at once, and would otherwise close its port before the others have asked for its
// proof.
func (p *Prover) Finish(ctx context.Context, others []string) {
	defer p.Withdraw()

	p.mu.Lock()
	p.proof.Waiting = false
	keys, isOffered := p.keys, len(p.ports) > 0
	p.mu.Unlock()
	if !isOffered {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, maxLinger)
	defer cancel()
	isWaiting := func(other emptyproof.Proof) bool { return other.Waiting }
	_ = sleep.Until(ctx, lingerInterval, func() bool {
		return !slices.ContainsFunc(AskProofs(ctx, keys, others), isWaiting)
	})
}

// answer ignores errors of the connection, because the other host asks again.
func (p *Prover) answer(question string, conn io.ReadWriter) {
	switch question {
	case claimQuestion:
		p.yield()
		_ = json.NewEncoder(conn).Encode(Yielding)
	case proofQuestion:
		nonce := make([]byte, nonceSize)
		if _, err := io.ReadFull(conn, nonce); err == nil {
			_, _ = conn.Write(p.sign(nonce))
		}
	}
}

func (p *Prover) yield() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hasYielded = true
	p.ports.close()
}

// sign returns the proof for a nonce, or nil if it is withdrawn.
func (p *Prover) sign(nonce []byte) []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.ports) == 0 {
		return nil
	}

	proof := p.proof
	proof.Nonce = hex.EncodeToString(nonce)
	return proof.Sign(p.keys)
}

// AskProofs asks all peer URLs at once, with a new nonce, and returns the valid proofs.
func AskProofs(ctx context.Context, keys signed.Keys, peerURLs []string) (proofs []emptyproof.Proof) {
	nonce := make([]byte, nonceSize)
	_, _ = rand.Read(nonce) // never fails

	for _, answer := range requestAll(ctx, peerURLs, proofQuestion+string(nonce)) {
		if proof, valid := emptyproof.Verify(keys, hex.EncodeToString(nonce), answer); valid {
			proofs = append(proofs, proof)
		}
	}
	return proofs
}

// FindOtherSecrets returns the peer URLs at which a host offers a proof that is signed with another secret.
func FindOtherSecrets(ctx context.Context, keys signed.Keys, peerURLs []string) (found []string) {
	for i, answer := range requestAll(ctx, peerURLs, proofQuestion+string(make([]byte, nonceSize))) {
		if emptyproof.IsOfOtherSecret(keys, answer) {
			found = append(found, peerURLs[i])
		}
	}
	return found
}
