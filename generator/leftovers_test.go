package generator

import (
	"cmp"
	"testing"
)

func TestLeftoversAreMaskedWithoutConfiguration(t *testing.T) {
	const configuration = "/etc/elastic-etcd/elastic-etcd.conf"
	for name, c := range map[string]struct {
		isWired  bool
		file     string
		isMasked bool
	}{
		"the configuration is gone":       {isWired: true, isMasked: true},
		"the unit calls apply by itself":  {},
		"the configuration exists":        {isWired: true, file: configuration},
		"the configuration is unreadable": {isWired: true, file: configuration + "/file"},
		"the drop-in has a lasting copy":  {isWired: true, file: DropInPath("/etc/systemd/system", DefaultUnit, DropInName)},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			for _, path := range []string{"/proc/cmdline", DropInPath(RuntimeDir, DefaultUnit, DropInName), cmp.Or(c.file, "/other")} {
				if _, err := Write(root+path, []byte("ELASTIC_ETCD_NAME=n1\n"), 0o644); err != nil {
					t.Fatal(err)
				}
			}

			u := Unit{Name: DefaultUnit}
			if c.isWired {
				u.DropIns = []string{DropInPath("/run/systemd/generator", DefaultUnit, WiringName)}
			}
			if err := u.MarkWiring(root); err != nil {
				t.Fatal(err)
			}

			early := t.TempDir()
			_ = Generate(Host{Root: root, Binary: "/usr/bin/elastic-etcd"}, t.TempDir(), early, t.TempDir())

			if got, _ := checkExists(DropInPath(early, DefaultUnit, DropInName)); got != c.isMasked {
				t.Errorf("masked: %t, want %t", got, c.isMasked)
			}
		})
	}
}
