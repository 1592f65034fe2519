package rollout

import (
	"bytes"
	"os"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestOpenStatement reads the stored sample, and checks that it is valid only for the member and release that it
// names.
func TestOpenStatement(t *testing.T) {
	keys, other := signed.Keys{"0123abcd": []byte("key")}, signed.Keys{"4567cdef": []byte("other")}
	checked := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	want := Statement{Cluster: 0xc1, Member: 0xa1, Etcd: "3.6.16", Readiness: joiner.Ready, Checked: checked}
	stored, err := os.ReadFile("testdata/readiness-1.json")
	if err != nil {
		t.Fatal(err)
	}

	member := func(id joiner.ID, etcd string) joiner.Member {
		return joiner.Member{ID: id, Details: joiner.Details{Version: etcd}}
	}

	m, rotating := member(0xa1, "3.6.16"), signed.Keys{"0123abcd": keys["0123abcd"], "4567cdef": other["4567cdef"]}
	for name, got := range map[string]Statement{
		"the sample":        VerifyStatement(keys, 0xc1, m, stored, checked),
		"during a rotation": VerifyStatement(rotating, 0xc1, m, want.Sign(keys), checked.Add(time.Hour)),
		"without a secret":  VerifyStatement(nil, 0xc1, m, want.Sign(nil), checked),
	} {
		if got != want {
			t.Errorf("%s: got %+v", name, got)
		}
	}

	for name, got := range map[string]Statement{
		"missing":         VerifyStatement(keys, 0xc1, m, nil, checked),
		"unsigned":        VerifyStatement(keys, 0xc1, m, want.Sign(nil), checked),
		"another secret":  VerifyStatement(keys, 0xc1, m, want.Sign(other), checked),
		"changed":         VerifyStatement(keys, 0xc1, member(0xa1, "3.6.17"), bytes.Replace(stored, []byte("3.6.16"), []byte("3.6.17"), 1), checked),
		"another cluster": VerifyStatement(keys, 0xc2, m, stored, checked),
		"another member":  VerifyStatement(keys, 0xc1, member(0xa2, "3.6.16"), stored, checked),
		"another etcd":    VerifyStatement(keys, 0xc1, member(0xa1, "3.5.35"), stored, checked),
		"expired":         VerifyStatement(keys, 0xc1, m, stored, checked.Add(StatementTTL+time.Second)),
		"from the future": VerifyStatement(keys, 0xc1, m, stored, checked.Add(-StatementTTL-time.Second)),
	} {
		if got.Readiness != "" || !got.IsDue(checked) {
			t.Errorf("%s: got %+v", name, got)
		}
	}

	if want.IsDue(checked.Add(59*time.Minute)) || !want.IsDue(checked.Add(time.Hour)) {
		t.Error("a statement is not renewed every hour")
	}
}
