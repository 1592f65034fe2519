package emptyproof

import (
	"bytes"
	"os"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

var (
	keys   = signed.Keys{"5e1c07aa": []byte("the secret")}
	sample = Proof{Host: joiner.EmptyHost{Cluster: 0xc0ffee, Member: 0xa1}, Nonce: "000102030405060708090a0b0c0d0e0f", Waiting: true}
)

func TestSample(t *testing.T) {
	answer, err := os.ReadFile("testdata/proof-1.json")
	if err != nil {
		t.Fatal(err)
	}

	if got, _ := Verify(keys, sample.Nonce, answer); got != sample {
		t.Errorf("Verify = %+v, want %+v", got, sample)
	}
	if got := sample.Sign(keys); !bytes.Equal(got, bytes.TrimSpace(answer)) {
		t.Errorf("Sign = %s, want %s", got, answer)
	}
}

func TestInvalidAnswers(t *testing.T) {
	for name, answer := range map[string][]byte{
		"none":           nil,
		"unsigned":       sample.Sign(nil),
		"another secret": sample.Sign(signed.Keys{"5e1c07aa": []byte("another")}),
		"another nonce":  Proof{Host: sample.Host, Nonce: "earlier"}.Sign(keys),
		"another kind":   signed.SignJSON(keys, "order", sample),
		"altered":        bytes.Replace(sample.Sign(keys), []byte("c0ffee"), []byte("decade"), 1),
	} {
		if _, valid := Verify(keys, sample.Nonce, answer); valid {
			t.Errorf("%s: want an invalid proof", name)
		}
	}
}
