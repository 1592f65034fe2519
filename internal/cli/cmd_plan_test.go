package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// TestHintsAreShown checks that the plan shows the addresses that one discovery source gives, and why another one
// fails.
func TestHintsAreShown(t *testing.T) {
	code, stdout, stderr := elastic(t, nil, "plan", "-o=json", "-name=a", "-data-dir="+t.TempDir(), "-initial-advertise-peer-urls=http://127.0.0.1:1",
		"-etcd-version=3.6.0", "-initial-cluster=b=http://127.0.0.1:3", "-discovery-command=false", "-client-port=5")
	if code != 75 || !strings.Contains(stdout, "http://127.0.0.1:3") || !strings.Contains(stdout, "unreachable") {
		t.Errorf("exit code %d: %s", code, stdout)
	}
	if want := `warning --discovery-command: "false": exit status 1`; strings.Count(stderr, want) != 1 || !strings.Contains(stdout, "exit status 1") {
		t.Errorf("want %s once: %s%s", want, stderr, stdout)
	}
}

// TestReplay: a plan can be replayed from its JSON.
func TestReplay(t *testing.T) {
	t.Chdir(t.TempDir())
	code, made, _ := elastic(t, nil, "plan", "-o=json", "-name=a", "-endpoints=http://127.0.0.1:1", "-timeout=300ms", "-dead-after=200ms")
	if code != 75 {
		t.Fatalf("exit code %d", code)
	}

	file := filepath.Join(t.TempDir(), "plan.json")
	if err := os.WriteFile(file, []byte(made), 0o644); err != nil {
		t.Fatal(err)
	}

	code, again, stderr := elastic(t, nil, "plan", "-o=json", "--observation="+file)
	if code != 75 || again != made {
		t.Errorf("exit code %d, stderr %q, stdout %s, want %s", code, stderr, again, made)
	}

	for _, garbage := range []string{"", "[]", "{}", "null", `{"policy":{"name":"a"}}`, "\x00\x01"} {
		if err := os.WriteFile(file, []byte(garbage), 0o644); err != nil {
			t.Fatal(err)
		}
		if code, _, stderr := elastic(t, nil, "plan", "--observation="+file); code != exit.CodeUsage && code != 6 {
			t.Errorf("%q: exit code %d, %q", garbage, code, stderr)
		}
	}
}
