package settings

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// Root has configured a file in a directory of another user. Each case changes the file after the settings were read,
// because passwords and keys are read again later.
func TestFileInDirectoryOfAnotherUser(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("NOT TESTED: files of other users need root")
	}

	for _, c := range []struct{ name, change, want string }{
		{"a file for root alone", ":", "first"},
		{"a link of root", "ln -sf ../../roots/file etc/d/file", "secret"},
		{"a link of the user to its own file", "ln -sf ../own etc/d/file; chown -h nobody etc/d/file", "own"},
		{"a link of the user", "ln -sf $PWD/roots/file etc/d/file; chown -h nobody etc/d/file", ""},
		{"a link of the user on the way", "mv etc/d etc/e; ln -s ../roots etc/d; chown -h nobody etc/d", ""},
		{"a link of the user behind one of root", "ln -sf ../l etc/d/file; ln -s ../roots/file etc/l; chown -h nobody etc/l", ""},
		{"a hard link", "ln -f roots/file etc/d/file", ""},
	} {
		for flag, set := range map[string]func(*Options, string){
			"password-file": func(o *Options, file string) { o.Login = Login{"root", file} },
			"key":           func(o *Options, file string) { o.Client.Key = file },
		} {
			dir := t.TempDir()
			shell(t, dir, `chmod 755 . ..; mkdir -p etc/d roots; umask 077
				echo first >etc/d/file; echo own >etc/own; echo secret >roots/file; chown nobody etc etc/d etc/own`)
			file := filepath.Join(dir, "etc/d/file")
			var o Options
			set(&o, file)
			_, _ = ReadUnnamed(o, environ.Vars{}, "") // the other options are missing
			shell(t, dir, c.change)
			got, err := boundedfile.Line(file)
			if got != c.want || c.want == "" && !strings.Contains(err.Error(), "may be a link of user 65534") {
				t.Errorf("-%s, %s: %q, %v, want %q", flag, c.name, got, err, c.want)
			}
		}
	}
}

func shell(t *testing.T, dir, script string) {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}
