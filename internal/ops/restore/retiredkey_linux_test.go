package restore

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
)

func TestRetiredKeyIsNoRecipient(t *testing.T) {
	s := newSite(t)
	retired, err := agekeys.NewClassic()
	s.must(err)
	current, err := agekeys.NewClassic()
	s.must(err)
	keys, backup := filepath.Join(s.root, "keys"), filepath.Join(s.root, "latest.db.age")
	s.write(keys, "\ufeff"+retired.String()+"\n\ufeff"+current.String()+"\n") // as cat joins two files of Notepad

	var encrypted bytes.Buffer
	w, err := age.Encrypt(&encrypted, current.Recipient())
	s.must(err)
	s.must(w.Close())
	s.must(os.WriteFile(backup, encrypted.Bytes(), 0o600))

	header := newestHeader(t.Context(), snapfile.Source{}, snapfile.Source{Path: backup})
	wantEqual(t, "the recipients", publicKeys([]string{keys}, header), current.Recipient().String())
}
