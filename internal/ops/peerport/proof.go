package peerport

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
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
// outranks. A host that restores would refuse beside a peer port that is open, but has no claim.
var Yielding = Claim{Cluster: 1, Revision: -1}

// proofRequest follows proofQuestion.
type proofRequest struct {
	Nonce [16]byte
	// State changes whenever the asking host's own proof does, and is zero if it offers none. It is not signed, because
	// it only makes the other host ask in turn, without waiting for its next poll.
	State [sha256.Size]byte
}

// maxStates limits what a Prover remembers of the hosts that have asked.
const maxStates = 1024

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

	states map[[sha256.Size]byte]bool // each proofRequest.State so far
	news   chan struct{}              // see News
}

// Offer serves proofs of own until Withdraw. It fails if it can open none of the ports.
func (p *Prover) Offer(own joiner.EmptyHost, keys signed.Keys, peerURLs []string) error {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.news == nil {
		p.states, p.news = map[[sha256.Size]byte]bool{}, make(chan struct{}, 1)
	}

	p.keys = keys
	p.proof = emptyproof.Proof{Host: own, Waiting: true}
	if p.hasYielded || len(p.ports) > 0 {
		return nil
	}
	return p.ports.open(peerURLs, p.answer)
}

// ShowTokens replaces the tokens in the proof. The caller must have synced them to the disk.
func (p *Prover) ShowTokens(tokens []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.proof.Host.Tokens = tokens
}

// News signals that a host has asked for the first time, or has changed its own proof since it last asked.
func (p *Prover) News() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.news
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
	lingerInterval = 20 * time.Millisecond
)

// Finish withdraws the proof once none of the other hosts with the same token is waiting for proofs any more, or after
// maxLinger. A host that misses the proof all the same starts once it sees this host's etcd.
func (p *Prover) Finish(ctx context.Context, others []string) {
	defer p.Withdraw()

	p.mu.Lock()
	p.proof.Waiting = false
	keys, token, isOffered := p.keys, p.proof.Host.LatestToken(), len(p.ports) > 0
	p.mu.Unlock()
	if !isOffered {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, maxLinger)
	defer cancel()
	_ = sleep.Until(ctx, lingerInterval, func() bool { return !slices.Contains(p.Ask(ctx, keys, others).waiting, token) })
}

// answer ignores errors of the connection, because the other host asks again.
func (p *Prover) answer(question string, conn io.ReadWriter) {
	switch question {
	case claimQuestion:
		p.yield()
		_ = json.NewEncoder(conn).Encode(Yielding)
	case proofQuestion:
		var r proofRequest
		if err := binary.Read(conn, binary.BigEndian, &r); err == nil {
			p.noteState(r.State)
			_, _ = conn.Write(p.sign(r.Nonce[:]))
		}
	}
}

func (p *Prover) noteState(state [sha256.Size]byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if state == [sha256.Size]byte{} || p.states[state] {
		return
	}

	if len(p.states) == maxStates {
		clear(p.states)
	}
	p.states[state] = true
	select {
	case p.news <- struct{}{}:
	default: // the earlier news has not been read yet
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

// Answers is what the other listed hosts have answered.
type Answers struct {
	Hosts        []joiner.EmptyHost // from the valid proofs
	OtherSecrets []string           // the peer URLs at which a host offers a proof with another secret

	waiting []string // the latest token of each host that still needs proofs
}

// Ask asks all peer URLs at once. A Prover that offers no proof of its own can ask too.
func (p *Prover) Ask(ctx context.Context, keys signed.Keys, peerURLs []string) (all Answers) {
	var r proofRequest
	_, _ = rand.Read(r.Nonce[:]) // never fails
	p.mu.Lock()
	if len(p.ports) > 0 {
		r.State = sha256.Sum256([]byte(p.proof.Host.Seed + p.proof.Host.LatestToken()))
	}
	p.mu.Unlock()

	for i, answer := range requestAll(ctx, peerURLs, r.text()) {
		proof, valid := emptyproof.Verify(keys, hex.EncodeToString(r.Nonce[:]), answer)
		switch {
		case valid:
			all.Hosts = append(all.Hosts, proof.Host)
		case emptyproof.IsOfOtherSecret(keys, answer):
			all.OtherSecrets = append(all.OtherSecrets, peerURLs[i])
		}
		if proof.Waiting {
			all.waiting = append(all.waiting, proof.Host.LatestToken())
		}
	}
	return all
}

func (r proofRequest) text() string { return proofQuestion + string(r.Nonce[:]) + string(r.State[:]) }
