package confwrite

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
)

func TestWithCopies(t *testing.T) {
	const copied = CopiesDir + "/password-file"
	root := t.TempDir()
	files := map[string]string{copied: "old", "/tmp/same": "old", "/var/tmp/same": "old", "/run/same": "old", "/tmp/new": "new"}
	for path, text := range files {
		if _, err := atomicfile.Write(root+path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	type result struct{ used, toCopy string }
	for given, want := range map[string]result{
		"/tmp/same":     {used: copied},
		"/var/tmp/same": {used: copied},
		"/tmp/gone":     {used: copied},
		"/tmp/new":      {used: "/tmp/new", toCopy: "/tmp/new"},
		"/run/same":     {used: "/run/same"},
	} {
		all, toCopy := Flags{"password-file": given}.WithCopies(root)
		if got := (result{all["password-file"], toCopy["password-file"]}); got != want {
			t.Errorf("%s: got %+v, want %+v", given, got, want)
		}
	}
}
