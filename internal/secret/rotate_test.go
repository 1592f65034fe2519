package secret

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestEditFile(t *testing.T) {
	dir := t.TempDir()
	file, link := filepath.Join(dir, "secret"), filepath.Join(dir, "link")
	if err := os.WriteFile(file, []byte(New().Reveal()+"\r\n"+New().Reveal()), 0o400); err != nil {
		t.Fatal(err)
	}

	if err := os.Symlink(file, link); err != nil {
		t.Fatal(err)
	}

	cas, _ := ReadFile(link)
	ids := cas.IDs()
	if _, err := cas.Without(ids[0]); err == nil {
		t.Error("the secret that signs was dropped")
	}

	if _, err := cas.Preferring("00000000"); err == nil {
		t.Error("an unknown secret was preferred")
	}

	for range 2 { // the commands can be repeated
		cas, _ = cas.Preferring(ids[1])
		cas, _ = cas.Without(ids[0])
		if err := cas.Rewrite(link); err != nil {
			t.Fatal(err)
		}
	}

	cas, err := ReadFile(file)
	if info, _ := os.Stat(file); err != nil || !slices.Equal(cas.IDs(), ids[1:]) || info.Mode() != 0o400 {
		t.Errorf("the file has %s with mode %v: %v", cas, info.Mode(), err)
	}
}
