package peerport

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

var (
	keys      = signed.Keys{"5e1c07aa": []byte("the secret")}
	emptyHost = joiner.EmptyHost{List: 7, Member: 8, Seed: "seed"}
	anyPort   = []string{"https://127.0.0.1:0"}
)

func newProver(t *testing.T) (p *Prover, peerURL string) {
	t.Helper()
	p = new(Prover)
	if err := p.Offer(emptyHost, keys, anyPort); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Withdraw)
	return p, "https://" + p.ports[0].Addr().String()
}

func proves(t *testing.T, peerURL string) bool {
	return cmp.Equal(new(Prover).Ask(t.Context(), keys, []string{peerURL}).Hosts, []joiner.EmptyHost{emptyHost})
}

func TestProverSurvivesProbes(t *testing.T) {
	_, url := newProver(t)

	_, err := tls.Dial("tcp", addressOf(url), &tls.Config{})
	if !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("a probe would take this for a denial: %v", err)
	}
	if !proves(t, url) {
		t.Error("want a proof after a probe")
	}
}

func TestReplayedProofIsInvalid(t *testing.T) {
	p, _ := newProver(t)
	var attacker listeners
	var first sync.Once
	var overheard bytes.Buffer
	err := attacker.open(anyPort, func(_ string, conn io.ReadWriter) {
		var r proofRequest
		_ = binary.Read(conn, binary.BigEndian, &r)
		first.Do(func() { overheard.Write(p.sign(r.Nonce[:])) })
		_, _ = conn.Write(overheard.Bytes())
	})
	if err != nil {
		t.Fatal(err)
	}
	defer attacker.close()

	url := "https://" + attacker[0].Addr().String()

	if !proves(t, url) {
		t.Fatal("want a valid proof for the request that it was made for")
	}

	if proves(t, url) {
		t.Error("the same proof is valid for a second request")
	}
}

func TestNoProofAfterWithdraw(t *testing.T) {
	p, url := newProver(t)
	conn, err := net.Dial("tcp", addressOf(url))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	if !proves(t, url) { // so conn has been accepted
		t.Fatal("want a proof before Withdraw")
	}

	p.Withdraw()
	_, _ = io.WriteString(conn, proofRequest{}.text())
	if answer, _ := io.ReadAll(conn); len(answer) > 0 {
		t.Errorf("answer on an earlier connection = %s, want none", answer)
	}
}

func TestProverYieldsForGood(t *testing.T) {
	p, url := newProver(t)

	if claim, _ := Ask(t.Context(), url); claim != Yielding {
		t.Errorf("claim = %v, want Yielding", claim)
	}

	if Yielding.outranks(Claim{Cluster: 1}) {
		t.Error("Yielding outranks a restore")
	}

	if !p.HasYielded() {
		t.Error("HasYielded = false after a request for a claim")
	}

	if err := p.Offer(emptyHost, keys, []string{url}); err != nil {
		t.Fatal(err)
	}

	if proves(t, url) {
		t.Error("want no proof after the next Offer")
	}
}

func TestFinishWaitsForTheOthers(t *testing.T) {
	last, lastURL := newProver(t)
	other, _ := newProver(t)
	var slow listeners
	asked := make(chan struct{}, maxLinger/lingerInterval+1)
	err := slow.open(anyPort, func(question string, conn io.ReadWriter) {
		other.answer(question, conn)
		asked <- struct{}{}
	})
	if err != nil {
		t.Fatal(err)
	}
	defer slow.close()

	finished := make(chan struct{})
	go func() {
		last.Finish(t.Context(), []string{"https://" + slow[0].Addr().String()})
		close(finished)
	}()

	for range 2 {
		select {
		case <-asked:
		case <-finished:
		}
	}

	if !proves(t, lastURL) {
		t.Error("want a proof while the other host is waiting")
	}

	other.Finish(t.Context(), []string{lastURL})
	<-finished
	if proves(t, lastURL) {
		t.Error("want no proof after both have finished")
	}
}

func TestOtherSecrets(t *testing.T) {
	_, url := newProver(t)
	other := signed.Keys{"0badc0de": []byte("another secret")}

	if got := new(Prover).Ask(t.Context(), other, []string{url}).OtherSecrets; len(got) != 1 {
		t.Errorf("OtherSecrets with another secret = %q, want %q", got, url)
	}
	if got := new(Prover).Ask(t.Context(), keys, []string{url}).OtherSecrets; got != nil {
		t.Errorf("OtherSecrets with the same secret = %q, want none", got)
	}
}

func TestOnlyAChangedProofIsNews(t *testing.T) {
	waiting, url := newProver(t)
	arriving, _ := newProver(t)
	isNews := func(asking *Prover) bool {
		asking.Ask(t.Context(), keys, []string{url})
		select {
		case <-waiting.News():
			return true
		default:
			return false
		}
	}

	got := []bool{isNews(new(Prover)), isNews(arriving), isNews(arriving)}
	arriving.ShowTokens([]string{"token"})
	got = append(got, isNews(arriving), isNews(arriving))
	if diff := cmp.Diff([]bool{false, true, false, true, false}, got); diff != "" {
		t.Errorf("news from a dry run, a new host twice, and its token twice (-want +got):\n%s", diff)
	}
}
