package etcdauth

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// The sample is never rewritten. It is from the --out of a client add --replace that has taken a prefix away, and could not
// restart the members. The client's key, its password and the CA are left out.
func TestStoredRevocationIsFinished(t *testing.T) {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/revoked-1")))

	// The file's only information is its time, which git does not keep.
	want := time.Date(2027, 1, 10, 12, 10, 38, 0, time.UTC)
	must(t, os.Chtimes(filepath.Join(dir, ".revoked"), want, want))

	out, err := OpenOut(dir, "app")
	must(t, err)
	if got := out.revokedAt(); !got.Equal(want) {
		t.Errorf("revokedAt() = %v, want %v", got, want)
	}

	out.FinishRevocation()
	if got := out.revokedAt(); !got.IsZero() {
		t.Errorf("revokedAt() = %v after the revocation has finished, want the zero time", got)
	}
}
