package datadir

import (
	"os"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestCopyRecord(t *testing.T) {
	const at = "http://10.0.0.1:2380"
	clone := joiner.Disk{ClusterID: 0xbed5749cfd4adebc, MemberID: 0x38d5da3448dc6ba4, OriginalAt: at}
	written := tree(t, map[string]string{"member/snap/db": ""})
	if err := RecordCopy(written, clone); err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		dir  string
		disk joiner.Disk
		want string
	}{
		"just written":    {written, clone, at},
		"the sample":      {"testdata/copy-1", clone, at},
		"another member":  {written, joiner.Disk{ClusterID: clone.ClusterID, MemberID: 7}, ""},
		"another cluster": {written, joiner.Disk{ClusterID: 7, MemberID: clone.MemberID}, ""},
		"damaged":         {tree(t, map[string]string{copyRecordFile: "{"}), clone, "another address"},
		"no record":       {t.TempDir(), clone, ""},
	} {
		root, err := os.OpenRoot(c.dir)
		if err != nil {
			t.Fatal(err)
		}

		got := ""
		if record := readCopyRecord(root, c.dir, c.disk); record != nil {
			got = record.OriginalAt
		}
		root.Close()

		if got != c.want {
			t.Errorf("%s: the original was at %q, want %q", name, got, c.want)
		}
	}
}
