package etcdconf

import (
	"os"
	"path/filepath"
	"slices"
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
		u := unitAfterDecision(t, c.lines, c.reported)
		u.DropIns = slices.Insert(u.DropIns, 0, filepath.Join(t.TempDir(), generator.HookName))
		if got := OfUnit(u, "").Get("data-dir"); got != c.want {
			t.Errorf("%s: the data directory is %q, want %q", name, got, c.want)
		}
	}
}

func TestDecisionByHandStaysInEffect(t *testing.T) {
	u := unitAfterDecision(t, "Environment=ETCD_DATA_DIR=/default", "/old")
	if got := OfUnit(u, "").Get("data-dir"); got != "/old" {
		t.Errorf("the data directory is %q, want that of the decision", got)
	}
}

func TestDecisionOfOneshotHoldsUntilTheNextStart(t *testing.T) {
	for name, c := range map[string]struct {
		up, queued bool
		want       string
	}{
		"etcd is stopped":             {want: "/old"},
		"etcd waits for the decision": {queued: true, want: "/new"},
		"etcd starts with it":         {up: true, queued: true, want: "/old"},
	} {
		u := unitAfterDecision(t, "Environment=ETCD_DATA_DIR=/new", "/old")
		u.Wired, u.Up, u.Queued = true, c.up, c.queued
		if got := OfUnit(u, "").Get("data-dir"); got != c.want {
			t.Errorf("%s: the data directory is %q, want %q", name, got, c.want)
		}
	}
}

// unitAfterDecision returns a unit with these lines, and with a decision for the data directory /old. systemd reports
// the given directory.
func unitAfterDecision(t *testing.T, lines, reported string) generator.Unit {
	t.Helper()
	dir := t.TempDir()
	file, dropIn := filepath.Join(dir, "etcd.service"), filepath.Join(dir, generator.DropInName)
	for path, text := range map[string]string{file: lines, dropIn: `Environment="ETCD_DATA_DIR=/old"`} {
		if err := os.WriteFile(path, []byte("[Service]\n"+text+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	return generator.Unit{
		Name:        "etcd.service",
		Command:     []string{"/usr/bin/etcd"},
		Environment: map[string]string{"ETCD_DATA_DIR": reported},
		File:        file,
		DropIns:     []string{dropIn},
	}
}
