package etcdconf

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
)

func TestLastDecisionHidesNoEditOfTheUnit(t *testing.T) {
	for name, c := range map[string]struct{ lines, reported, want string }{
		"edited":               {`Environment=A=b "ETCD_DATA_DIR=/new dir"`, "/old", "/new dir"},
		"with a specifier":     {"Environment=ETCD_DATA_DIR=/new/%N", "/old", "/new/etcd"},
		"an unknown specifier": {"Environment=ETCD_DATA_DIR=/new/%b", "/old", "/old"},
		"an escape sequence":   {`Environment=ETCD_DATA_DIR=/new\x20dir`, "/old", "/old"},
		"reset":                {"Environment=ETCD_DATA_DIR=/new\nEnvironment=", "/old", "/old"},
		"a later drop-in wins": {"Environment=ETCD_DATA_DIR=/new", "/later", "/later"},
	} {
		dir := t.TempDir()
		u := generator.Unit{
			Name: "etcd.service", Command: []string{"/usr/bin/etcd"}, Environment: map[string]string{"ETCD_DATA_DIR": c.reported},
			File: filepath.Join(dir, "etcd.service"), DropIns: []string{filepath.Join(dir, generator.DropInName)},
		}
		for file, lines := range map[string]string{u.File: c.lines, u.DropIns[0]: `Environment="ETCD_DATA_DIR=/old"`} {
			if err := os.WriteFile(file, []byte("[Service]\n"+lines+"\n"), 0o644); err != nil {
				t.Fatal(err)
			}
		}

		if got := OfUnit(u, "").Get("data-dir"); got != c.want {
			t.Errorf("%s: the data directory is %q, want %q", name, got, c.want)
		}
	}
}
