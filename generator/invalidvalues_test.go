package generator

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestWhatCannotBeWiredIsRefused checks that a configuration which cannot be written to a drop-in makes the start fail.
// Without a drop-in that systemd can read, etcd would start with its defaults.
func TestWhatCannotBeWiredIsRefused(t *testing.T) {
	for name, c := range map[string]struct{ cmdline, file, text string }{
		"a control character": {"elastic_etcd.name=\x1b", ConfigName, "ELASTIC_ETCD_NAME=n1\n"},
		"no UTF-8":            {"elastic_etcd.name=\xff", ConfigName, "ELASTIC_ETCD_NAME=n1\n"},
		"a noncharacter":      {"elastic_etcd.name=\ufffe", ConfigName, "ELASTIC_ETCD_NAME=n1\n"},
		"a pattern":           {"", ConfigName + ".d/a[1].conf", "ELASTIC_ETCD_NAME=n1\n"},
		"two lines":           {"", ConfigName + ".d/a\nExecStartPre=b.conf", "ELASTIC_ETCD_NAME=n1\n"},
		"a bad line":          {"", ConfigName, "NAME=\ufffd\n"},
		"many bad lines":      {"", ConfigName, strings.Repeat("NAME=n1\n", 5000)},
	} {
		root := t.TempDir()
		for file, text := range map[string]string{"proc/cmdline": c.cmdline, "etc/elastic-etcd/" + c.file: c.text} {
			path := filepath.Join(root, file)
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		normal := filepath.Join(root, "normal")
		_ = Generate(Host{Root: root, Binary: "/usr/bin/elastic-etcd"}, normal) // the error does not matter here
		b, err := os.ReadFile(DropInPath(normal, "etcd.service", WiringName))
		if text := string(b); err != nil || !strings.Contains(text, `ExecCondition=+/usr/bin/elastic-etcd "refuse" "`) || strings.Count(text, "\n") != 4 || len(text) > 64<<10 {
			t.Errorf("%s: %v: %.2000s", name, err, text)
		}
	}
}
