package etcdconf

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
)

func TestLastDecisionHidesNoEditOfTheUnit(t *testing.T) {
	for name, c := range map[string]struct{ lines, reported, want string }{
		"edited":               {`Environment=A=b "ETCD_DATA_DIR=/new dir"`, "/old", "/new dir"},
		"with a specifier":     {"Environment=ETCD_DATA_DIR=/new/%N", "/old", "/new/etcd"},
		"an unknown specifier": {"Environment=ETCD_DATA_DIR=/new/%b", "/old", "/old"},
		"an escape sequence":   {`Environment=ETCD_DATA_DIR=/new\x20dir`, "/old", "/old"},
		"reset":                {"Environment=ETCD_DATA_DIR=/new\nEnvironment=", "/old", ""},
		"a stray line":         {"moved to the new disk\nEnvironment=ETCD_DATA_DIR=/new", "/old", "/new"},
		"a long line":          {"Environment=ETCD_DATA_DIR=/new A=" + strings.Repeat("a", 5000), "/old", "/new"},
		"continued":            {"Environment = A=b\\\r\n# and\r\nETCD_DATA_DIR=/new \\", "/old", "/new"},
		"an escaped backslash": {"Environment=A=b\\\\\nEnvironment=ETCD_DATA_DIR=/new", "/old", "/new"},
		"carriage returns":     {"Environment=A=b\rEnvironment=ETCD_DATA_DIR=/new", "/old", "/new"},
		"another section":      {"[Install]\nEnvironment=ETCD_DATA_DIR=/new", "/old", ""},
		"a later drop-in wins": {"Environment=ETCD_DATA_DIR=/new", "/later", "/later"},
	} {
		u := unitAfterDecision(t, c.lines, c.reported)
		u.DropIns = slices.Insert(u.DropIns, 0, filepath.Join(t.TempDir(), generator.HookName))
		if got := OfUnit(WithOwnVariables(u), "").Get("data-dir"); got != c.want {
			t.Errorf("%s: the data directory is %q, want %q", name, got, c.want)
		}
	}
}

func TestDecisionByHandStaysInEffect(t *testing.T) {
	u := unitAfterDecision(t, "Environment=ETCD_DATA_DIR=/default", "/old")
	if got := OfUnit(WithOwnVariables(u), "").Get("data-dir"); got != "/old" {
		t.Errorf("the data directory is %q, want that of the decision", got)
	}
}

func TestOneshotHidesOnlyWhatItMaySetItself(t *testing.T) {
	const apply = "/usr/bin/elastic-etcd apply --retry"
	for name, c := range map[string]struct{ command, variable, want string }{
		"as in contrib":    {command: apply, want: "/new"},
		"another flag":     {command: apply + " --name=n1", want: "/new"},
		"the flag":         {command: apply + " --data-dir /old", want: "/old"},
		"our variable":     {command: apply, variable: "ELASTIC_ETCD_DATA_DIR", want: "/old"},
		"etcd's variable":  {command: apply, variable: "ETCD_DATA_DIR", want: "/old"},
		"another command":  {command: "/usr/bin/elastic-etcd --version", want: "/old"},
		"a script":         {command: "/opt/bin/decide", want: "/old"},
		"a unit not found": {want: "/old"},
	} {
		u := unitAfterDecision(t, "Environment=ETCD_DATA_DIR=/new", "/old")
		u.WiredThrough = &generator.Unit{
			Command:     strings.Fields(c.command),
			Environment: map[string]string{c.variable: "/old"},
		}
		if got := OfUnit(WithOwnVariables(u), "").Get("data-dir"); got != c.want {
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
