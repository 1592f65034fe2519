package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/secret"
)

// TestNewSecretIsAppended runs "secret new >>FILE" on files as editors and vaults leave them.
func TestNewSecretIsAppended(t *testing.T) {
	old := secret.New().Reveal()
	for before, separator := range map[string]string{"": "", old + "\n": "", old: "\n", old + " # since May": "\n"} {
		file := filepath.Join(t.TempDir(), "secret")
		if err := os.WriteFile(file, []byte(before), 0o600); err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		a := newApp(input{args: []string{"elastic-etcd", "secret", "new"}, hostRoot: t.TempDir()}, open(t, file, os.O_WRONLY|os.O_APPEND), &log)
		if code := a.run(t.Context()); code != 0 {
			t.Fatalf("exit status %d: %s", code, &log)
		}
		after, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		added, kept := strings.CutPrefix(string(after), before+separator)
		if _, err := secret.Parse(strings.TrimSuffix(added, "\n")); !kept || err != nil {
			t.Errorf("%q has become %q: %v", before, after, err)
		}
	}
}
