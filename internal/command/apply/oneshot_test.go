package apply

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/unitfile"
)

const wholeDropIn = unitfile.RequiresSection + "\n[Service]\n"

func TestFileGetsTheRequirementBeforeTheDecision(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "99-elastic-etcd.conf"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	r := Requirement{Stdout: file, Stderr: t.Output()}
	r.PrintEarly(t.Context())
	early, _ := os.ReadFile(file.Name())
	if string(early) != unitfile.RequiresSection {
		t.Errorf("while the decision is under way, the file has %q", early)
	}

	r.Print(t.Context()) // as after a failure
	written, _ := os.ReadFile(file.Name())
	if whole := string(written) + string(r.Rest([]byte(wholeDropIn))); whole != wholeDropIn {
		t.Errorf("the whole output is %q", whole)
	}
}

func TestPipeGetsTheWholeDropInAtOnce(t *testing.T) {
	r := Requirement{Stdout: &bytes.Buffer{}, Stderr: t.Output()}
	r.PrintEarly(t.Context())
	if rest := string(r.Rest([]byte(wholeDropIn))); rest != wholeDropIn {
		t.Errorf("the output after the decision is %q", rest)
	}
}
