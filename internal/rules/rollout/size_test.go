package rollout

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestOpenSize(t *testing.T) {
	const cluster joiner.ID = 0xc0ffee
	oldKey, newKey := []byte("the key of the old secret"), []byte("the key of the new secret")
	before, during, after := signed.Keys{"5e1c07aa": oldKey}, signed.Keys{"5e1c07aa": oldKey, "c93b41f2": newKey}, signed.Keys{"c93b41f2": newKey}
	sample, err := os.ReadFile("testdata/size.json")
	if err != nil {
		t.Fatal(err)
	}

	five := SignSize(before, cluster, 5)
	for name, c := range map[string]struct {
		keys    signed.Keys
		sealed  []byte
		size    int
		lacks   bool
		ignored string
	}{
		"the stored sample":              {keys: during, sealed: sample, size: 5},
		"one secret":                     {keys: before, sealed: five, size: 5},
		"a second secret is appended":    {keys: during, sealed: five, size: 5, lacks: true},
		"signed anew, on a late host":    {keys: before, sealed: SignSize(during, cluster, 5), size: 5},
		"signed anew, after the drop":    {keys: after, sealed: SignSize(during, cluster, 5), size: 5},
		"by a thief, after the drop":     {keys: after, sealed: five, ignored: "not signed with the secret c93b41f2"},
		"by a thief, under the new name": {keys: after, sealed: SignSize(signed.Keys{"c93b41f2": oldKey}, cluster, 5), ignored: "is wrong"},
		"another number":                 {keys: before, sealed: bytes.Replace(five, []byte(`:5}`), []byte(`:9}`), 1), ignored: "is wrong"},
		"unsigned":                       {keys: before, sealed: SignSize(nil, cluster, 5), ignored: "not signed"},
		"a bare number":                  {keys: before, sealed: []byte("5"), ignored: "not written by elastic-etcd"},
		"empty":                          {keys: before, ignored: "not written by elastic-etcd"},
		"another kind":                   {keys: before, sealed: signed.Sign(before, records.OrderReport.Kind, []byte(`{"cluster":"c0ffee","size":5}`)), ignored: "is wrong"},
		"zero, which would be no limit":  {keys: before, sealed: SignSize(before, cluster, 0), ignored: "cannot read"},
		"too large":                      {keys: before, sealed: SignSize(before, cluster, MaxSize+1), ignored: "cannot read"},
		"no keys":                        {sealed: five, ignored: "cannot read"},
		"from before a restore":          {keys: before, sealed: SignSize(before, 7, 5), ignored: "set for cluster 7"},
	} {
		got := VerifySize(c.keys, cluster, c.sealed)
		rightCause := strings.Contains(got.SizeIgnored, c.ignored) && (got.SizeIgnored == "") == (c.ignored == "")
		if got.Size != c.size || got.SizeLacksSignature != c.lacks || !rightCause {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
