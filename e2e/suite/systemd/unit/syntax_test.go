package unit

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/unitfile"
)

// TestSystemdParsesLikeUs asks both whether an unusual file has a command before its start.
func TestSystemdParsesLikeUs(t *testing.T) {
	const service, hook = "[Service]\nExecStart=/bin/true\n", "ExecStartPre=/bin/echo found\n"
	files := map[string]string{
		"in-another-section": "[Unit]\n" + hook + service,
		"escaped-backslash":  service + "Environment=A=b\\\\\n" + hook,
		"continued":          service + "Environment=A=b \\\n" + hook,
		"stray-line":         service + "stray\n" + hook,
		"long-line":          service + "Environment=A=" + strings.Repeat("b", 3000) + "\n" + hook,
		"carriage-returns":   strings.ReplaceAll(service+hook, "\n", "\r"),
		"reset":              service + hook + "ExecStartPre=\n",
	}

	systemd.OnRoots(t, etcds.Spread(t.Name(), systemd.Roots), func(f *systemd.Fleet) {
		m := f.Machine()
		for name, text := range files {
			m.Write("/etc/systemd/system/"+name+".service", text, 0o644)
		}
		m.Boot()

		for name, text := range files {
			want := strings.Contains(systemd.UnitProperty(m, name+".service", "ExecStartPre"), "found")
			if got := len(unitfile.Values([][]byte{[]byte(text)}, "Service", "ExecStartPre")) > 0; got != want {
				f.Errorf("%s: we find the command: %t, and systemd does: %t", name, got, want)
			}
		}
	})
}
