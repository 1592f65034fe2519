package emptyproof

import (
	"bytes"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

var (
	keys   = signed.Keys{"5e1c07aa": []byte("the secret")}
	sample = Proof{
		Host:    joiner.EmptyHost{List: 0xc0ffee, Member: 0xa1, Seed: "SEED", Tokens: []string{"elastic-etcd-c0ffee-1", "elastic-etcd-c0ffee-2"}},
		Nonce:   "000102030405060708090a0b0c0d0e0f",
		Waiting: true,
	}
)

func TestSamples(t *testing.T) {
	withoutSeed := sample
	withoutSeed.Host.Seed, withoutSeed.Host.Tokens = "", nil

	for file, want := range map[string]Proof{"proof-1.json": withoutSeed, "proof-2.json": sample} {
		answer, err := os.ReadFile("testdata/" + file)
		if err != nil {
			t.Fatal(err)
		}

		got, _ := Verify(keys, want.Nonce, answer)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("Verify of %s (-want +got):\n%s", file, diff)
		}
		if got := want.Sign(keys); !bytes.Equal(got, bytes.TrimSpace(answer)) {
			t.Errorf("Sign = %s, want %s", got, answer)
		}
	}
}

func TestHostWithoutSecret(t *testing.T) {
	got, _ := Verify(nil, sample.Nonce, sample.Sign(nil))
	if diff := cmp.Diff(sample, got); diff != "" {
		t.Errorf("Verify of an unsigned proof (-want +got):\n%s", diff)
	}

	for name, answer := range map[string][]byte{
		"signed":        sample.Sign(keys),
		"another nonce": Proof{Host: sample.Host, Nonce: "earlier"}.Sign(nil),
	} {
		if _, valid := Verify(nil, sample.Nonce, answer); valid {
			t.Errorf("%s: want an invalid proof", name)
		}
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

func TestIsOfOtherSecret(t *testing.T) {
	other := signed.Keys{"0badc0de": []byte("another")}
	got := []bool{
		IsOfOtherSecret(keys, sample.Sign(other)), IsOfOtherSecret(keys, sample.Sign(nil)), IsOfOtherSecret(nil, sample.Sign(keys)),
		IsOfOtherSecret(keys, sample.Sign(keys)), IsOfOtherSecret(nil, sample.Sign(nil)), IsOfOtherSecret(keys, nil), IsOfOtherSecret(nil, nil),
	}
	if diff := cmp.Diff([]bool{true, true, true, false, false, false, false}, got); diff != "" {
		t.Errorf("three mismatches, two matches, and no answer twice (-want +got):\n%s", diff)
	}
}
