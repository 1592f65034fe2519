package e2e

import (
	"strings"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/machine"
)

// follow types the block after some words of a page, and returns what it prints. Each
// command must succeed. The pairs replace the example's names, and 10.0.0.1 is the machine.
func (f *fleet) follow(m *machine.Machine, file, words string, pairs ...string) string {
	f.Helper()
	b := page.After(f, file, words)
	if len(b.Commands) == 0 {
		f.Fatalf("%s has no commands", b.Place)
	}
	script := "{ " + strings.Join(b.Commands, "\n} && { ") + "\n}" // sh -e ignores a failure before &&
	script = strings.NewReplacer(append(pairs, "10.0.0.1", m.Addr)...).Replace(script)
	out := m.Run("bash", "-o", "pipefail", "-c", "unset TMPDIR; cd /root && "+script)
	f.Logf("%s on %s:\n%s", b.Place, m.Name, out)
	return out
}

func (f *fleet) wantIn(text, part string) {
	f.Helper()
	if !strings.Contains(text, part) {
		f.Errorf("%q is not in\n%s", part, text)
	}
}
