package startcheck

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/sys/account"
)

// dirOpenTo returns a temporary directory that user may enter, even if TMPDIR is private.
func dirOpenTo(t *testing.T, user account.Account) string {
	t.Helper()
	parent := os.TempDir()
	if d, _ := user.FindDenial(parent, account.Search); d != nil {
		parent = "/tmp"
	}

	dir, err := os.MkdirTemp(parent, "programs")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })

	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}

	return dir
}

func TestPrograms(t *testing.T) {
	user := account.Account{UID: os.Getuid() + 1, GID: os.Getgid() + 1}
	dir := dirOpenTo(t, user)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	file := func(name, text string, mode, dirMode os.FileMode) string {
		path := filepath.Join(dir, name)
		must(os.MkdirAll(filepath.Dir(path), 0o700))
		must(os.WriteFile(path, []byte(text), 0o600))
		must(os.Chmod(path, mode))
		must(os.Chmod(filepath.Dir(path), dirMode))
		return path
	}

	open, private, behind := file("open/etcd", "ELF", 0o711, 0o755), file("private/etcd", "ELF", 0o700, 0o755), file("closed/etcd", "ELF", 0o755, 0o700)
	link := filepath.Join(dir, "etcd")
	must(os.Symlink(behind, link))
	for name, c := range map[string]struct {
		command  []string
		packaged string
		around   generator.Execution
		want     string
		doubt    bool
	}{
		"a program that need not be readable": {command: []string{open}},
		"a program for its owner":             {command: []string{private}, want: "chmod a+rx " + private},
		"no execute bit":                      {command: []string{file("plain/etcd", "ELF", 0o644, 0o755)}, want: "not executable"},
		"an empty file":                       {command: []string{file("empty/etcd", "", 0o755, 0o755)}, want: "is empty"},
		"a closed directory":                  {command: []string{behind}, want: "chmod a+x " + filepath.Dir(behind)},
		"a link into it":                      {command: []string{link}, want: "chmod a+x " + filepath.Dir(behind)},
		"a package replaces it":               {command: []string{private}, packaged: open},
		"the package":                         {command: []string{open}, packaged: private, want: "chmod a+rx " + private},
		"behind env":                          {command: []string{file("env", "ELF", 0o755, 0o755), private}, want: "chmod a+rx " + private},
		"a script that cannot be read":        {command: []string{file("run", "#!/bin/sh\nprepare\nexec "+open+"\n", 0o711, 0o755)}, want: "chmod a+rx " + dir + "/run"},
		"hidden by the unit":                  {command: []string{open}, around: generator.Execution{Hidden: []string{dir}}, want: "the unit hides it"},
		"another root":                        {command: []string{private}, around: generator.Execution{OwnRoot: true}},
		"the unit changes the mode":           {command: []string{private}, around: generator.Execution{Before: [][]string{{"/bin/chmod", "755", private}}}, want: "may not execute", doubt: true},
	} {
		u := generator.Unit{Name: "etcd.service", User: "etcd", Command: c.command, Execution: c.around}
		check := check{Etcd: Of(u, etcdconf.OfUnit(u, "")), user: &user}
		check.programs(c.packaged)
		got := check.problems
		named := len(got) == 1 && strings.Contains(got[0].Text, c.want) && got[0].Uncertain == c.doubt
		if (c.want == "" && len(got) > 0) || (c.want != "" && !named) {
			t.Errorf("%s: got %+v, want %q", name, got, c.want)
		}
	}
}

func TestRequiredUnitFiles(t *testing.T) {
	var c check
	c.process.EnvironmentFiles = []string{t.TempDir(), "/nonexistent/*.env", "/nonexistent/etcd.env", "/run/nonexistent/etcd.env"}
	c.requiredUnitFiles()
	if got := c.problems; len(got) != 2 || !got[0].IsFatal() || !strings.HasPrefix(got[0].Text, "EnvironmentFile=/nonexistent/etcd.env") || got[1].IsFatal() {
		t.Errorf("%+v", got)
	}
}
