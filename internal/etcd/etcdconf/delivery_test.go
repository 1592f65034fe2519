package etcdconf

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/joiner"
)

// unitWith returns a unit with this ExecStart=, which systemd reports as words.
func unitWith(t *testing.T, line string, words ...string) generator.Unit {
	t.Helper()
	file := write(t, t.TempDir(), "etcd@a.service", "[Service]\nExecStart="+line+"\n")
	return generator.Unit{Name: "etcd@a.service", File: file, Command: words, Environment: map[string]string{}}
}

var decision = joiner.EtcdConfig{Name: "n1", DataDir: "/data", InitialClusterState: joiner.StateExisting}

func TestCommandWithoutFlags(t *testing.T) {
	file := write(t, t.TempDir(), "etcd.yml", "name: n1\n")
	for name, c := range map[string]struct {
		line  string
		words []string
		want  string
	}{
		"no flag in the way": {"/bin/etcd --debug", []string{"/bin/etcd", "--debug"}, ""},
		"both spellings": {
			"-/bin/etcd --name %i \\\n# why\n  -data-dir=/data --debug --cors '* 100%%'", []string{"/bin/etcd", "--name", "a", "-data-dir=/data", "--debug", "--cors", "* 100%"},
			`-/bin/etcd "--debug" "--cors" "* 100%%"`,
		},
		"among others in a variable": {"/bin/etcd $ARGS --auth-token=${SECRET}", []string{"/bin/etcd", "$ARGS", "--auth-token=${SECRET}"}, `/bin/etcd "--cors=$$x" "--auth-token=${SECRET}"`},
		"after nice":                 {"/bin/nice -n 5 /bin/etcd --name=n1", []string{"/bin/nice", "-n", "5", "/bin/etcd", "--name=n1"}, `/bin/nice "-n" "5" "/bin/etcd"`},
		"a file":                     {"/bin/etcd --config-file " + file, []string{"/bin/etcd", "--config-file", file}, "/bin/etcd"},
		"a file in a shell": {
			`/bin/sh -c "exec /bin/etcd --config-file=` + file + `"`, []string{"/bin/sh", "-c", "exec /bin/etcd --config-file=" + file},
			`/bin/sh "-c" "exec /bin/etcd --config-file=/run/merged.yml"`,
		},
	} {
		u := unitWith(t, c.line, c.words...)
		u.Environment = map[string]string{"ARGS": "--initial-cluster-state new --cors=$x", "SECRET": "s"}
		d, err := OfUnit(u, "").Deliver(decision, Files{Merged: "/run/merged.yml"})
		if err != nil || d.Command != c.want || (d.Merged != nil) != strings.Contains(c.line, file) {
			t.Errorf("%s: %v, command %s, merged %q", name, err, d.Command, d.Merged)
		}
	}
}

// TestCommandThatStays covers a command that cannot be replaced. A join is refused, and a resuming etcd receives
// no variable that would make it fail to start.
func TestCommandThatStays(t *testing.T) {
	for says, u := range map[string]generator.Unit{
		"specifier %b":  unitWith(t, "/bin/etcd --name=%b", "/bin/etcd", "--name=4711"),
		"daemon-reload": unitWith(t, "/bin/etcd --name=edited", "/bin/etcd", "--name=n1"),
		"escape":        unitWith(t, `/bin/etcd --name=\x6e1`, "/bin/etcd", "--name=n1"),
	} {
		c := OfUnit(u, "")
		if err := c.CheckDelivery(decision); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v", says, err)
		}
		if d, err := c.Deliver(decision, Files{}); err != nil || d.Command != "" || d.Variables.Name != "" || d.Variables.DataDir != "/data" {
			t.Errorf("%s: %+v, %v", says, d, err)
		}
	}
}

func TestPrecedence(t *testing.T) {
	u := unitWith(t, "/bin/etcd --cors=a --cors=b --name=n1", "/bin/etcd", "--cors=a", "--cors=b", "--name=n1")
	env := write(t, t.TempDir(), "etcd.env", "ETCD_DATA_DIR=of-file\nETCD_CORS=\n")
	u.Environment, u.EnvironmentFiles, u.WorkingDirectory = map[string]string{"ETCD_DATA_DIR": "/of-unit", "ETCD_NAME": "n0"}, []string{env}, "/srv"
	c := OfUnit(u, "")
	if v, _ := c.Lookup("data-dir"); v.Place != env || c.Path("data-dir") != "/srv/of-file" || c.Get("cors") != "b" || c.Get("name") != "n1" {
		t.Errorf("%+v", c.values)
	}

	if got := c.Clashes(); !slices.Equal(got, []string{"cors"}) {
		t.Errorf("clashes: %q", got)
	}

	u.Environment["ETCD_CONFIG_FILE"] = write(t, t.TempDir(), "etcd.yml", "name: of-yaml\n")
	if c = OfUnit(u, ""); c.Get("name") != "of-yaml" || c.Get("cors") != "" || c.Path("data-dir") != "/srv/of-yaml.etcd" || c.Clashes() != nil {
		t.Errorf("beside a file: %+v", c.values)
	}
}

// TestLinkToFileOfRoot: etcd's user gets a copy of the file, so it must not be able to choose one
// that only root can read.
func TestLinkToFileOfRoot(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("NOT TESTED: acting as another user needs root")
	}

	dir := t.TempDir()
	secret, link := write(t, dir, "root.yml", "password: secret\n"), filepath.Join(dir, "etcd.yml")
	for _, err := range []error{os.Chmod(filepath.Dir(dir), 0o755), os.Chmod(dir, 0o755), os.Chown(dir, 65534, 65534), os.Symlink(secret, link)} {
		if err != nil {
			t.Fatal(err)
		}
	}

	u := generator.Unit{User: "nobody", Environment: map[string]string{"ETCD_CONFIG_FILE": link}}
	for mode, readable := range map[os.FileMode]bool{0o600: false, 0o644: true} {
		if err := os.Chmod(secret, mode); err != nil {
			t.Fatal(err)
		}
		if merged, err := OfUnit(u, "").Merged(decision); (err == nil) != readable {
			t.Errorf("mode %o: %q, %v", mode, merged, err)
		}
	}
}
