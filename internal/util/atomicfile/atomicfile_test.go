package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestJSON(t *testing.T) {
	type record struct{ A, B int }
	path := filepath.Join(t.TempDir(), "new", "record.json")
	if _, err := ReadJSON[record](path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing record: %v", err)
	}

	if err := WriteJSON(path, record{1, 2}, 0o600); err != nil {
		t.Fatal(err)
	}

	if text, _ := os.ReadFile(path); string(text) != `{"A":1,"B":2}`+"\n" {
		t.Errorf("the file has %q", text)
	}

	if got, err := ReadJSON[record](path); err != nil || got != (record{1, 2}) {
		t.Errorf("read %+v, %v", got, err)
	}

	if _, err := Write(path, []byte(`{"A":1,"B":"two"}`), 0o600); err != nil {
		t.Fatal(err)
	}

	if got, err := ReadJSON[record](path); err == nil || got != (record{}) {
		t.Errorf("a damaged record: read %+v, %v", got, err)
	}
}
