package datadir

import (
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestOtherHistoryRecord(t *testing.T) {
	const proof = "it has revision 9, which the cluster has not reached"
	old := joiner.Disk{ClusterID: 0xbed5749cfd4adebc, MemberID: 0x38d5da3448dc6ba4, Last: 23}
	recovered, other := old, old
	recovered.Last++
	other.MemberID++

	recorded := func(proofs ...string) string {
		dir := tree(t, map[string]string{"member/snap/db": ""})
		for _, proof := range proofs {
			if err := RecordOtherHistory(dir, old, proof); err != nil {
				t.Fatal(err)
			}
		}
		return dir
	}

	for name, c := range map[string]struct {
		dir  string
		disk joiner.Disk
		want string
	}{
		"just written":      {dir: recorded(proof), disk: old, want: proof},
		"the sample":        {dir: "testdata/other-history-1", disk: old, want: proof},
		"damaged":           {dir: tree(t, map[string]string{otherHistoryFile: "{"}), disk: old, want: "cannot be read"},
		"deleted":           {dir: recorded(proof, ""), disk: old},
		"the log has grown": {dir: recorded(proof), disk: recovered},
		"another member":    {dir: recorded(proof), disk: other},
	} {
		root, err := os.OpenRoot(c.dir)
		if err != nil {
			t.Fatal(err)
		}
		defer root.Close()

		got := readOtherHistory(root, c.disk)
		if isMissing := got == ""; isMissing != (c.want == "") || !strings.HasSuffix(got, c.want) {
			t.Errorf("%s: readOtherHistory() = %q, want %q", name, got, c.want)
		}
	}
}
