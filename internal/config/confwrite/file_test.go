package confwrite

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
)

// TestValuesArrive: the generator reads back each value exactly as it was given, and reports the line number that it
// has in the draft.
func TestValuesArrive(t *testing.T) {
	for _, value := range []string{"http://[::1]:2379,http://a:2379", "/my certs/a.pem", `etcd\x2dmain.service`, `"it's" $HOME #1 ` + "`x`", " ü "} {
		text, err := File{By: "test", Variables: []Variable{{"ELASTIC_ETCD_CERT", value}}}.Text()
		if err != nil {
			t.Fatal(err)
		}
		root := t.TempDir()
		if err := os.MkdirAll(filepath.Join(root, filepath.Dir(Path)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(root, Path), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		if c, err := generator.ReadConfig(root); err != nil || len(c.Lines) != 1 || c.Lines[0].Value != value || c.Lines[0].Line != 2 {
			t.Errorf("%q is read as %+v: %v", value, c.Lines, err)
		}
	}
}

func TestValueOfTwoLines(t *testing.T) {
	if text, err := (File{Variables: []Variable{{"ELASTIC_ETCD_CERT", "a\nETCD_FORCE_NEW_CLUSTER=true"}}}).Text(); err == nil {
		t.Errorf("wrote %q", text)
	}
}
