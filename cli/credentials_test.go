package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/environ"
)

func TestReadCredentials(t *testing.T) {
	dir := t.TempDir()
	write := func(name, content string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	file := write("file", "se:cret\r\n")
	for _, c := range []struct {
		name, user, file, variable string
		want                       etcdapi.Credentials
		says                       string // of the error; "" = none
	}{
		{name: "none"},
		{name: "etcdctl's form", user: "root:se:cret", want: etcdapi.Credentials{User: "root", Password: "se:cret"}},
		{name: "etcdctl's form beats the variable", user: "root:a", variable: "b", want: etcdapi.Credentials{User: "root", Password: "a"}},
		{name: "file", user: "root", file: file, want: etcdapi.Credentials{User: "root", Password: "se:cret", File: file}},
		{name: "file beats the variable", user: "root", file: file, variable: "b", want: etcdapi.Credentials{User: "root", Password: "se:cret", File: file}},
		{name: "variable", user: "root", variable: "b", want: etcdapi.Credentials{User: "root", Password: "b"}},
		{name: "both", user: "root:hidden", file: file, says: "give one"},
		{name: "no password", user: "root", says: environ.Password},
		{name: "an empty one", user: "root:", says: environ.Password},
		{name: "an empty file", user: "root", file: write("empty", "\n"), says: environ.Password},
		{name: "no user", user: ":hidden", says: "without a user"},
		{name: "no user, file", file: file, says: "without a user"},
		{name: "no user, variable", variable: "hidden", says: "without a user"},
		{name: "no such file", user: "root", file: dir + "/none", says: "/none"},
		{name: "a directory", user: "root", file: dir, says: dir},
		{name: "a file without end", user: "root", file: "/dev/zero", says: "longer"},
		{name: "two lines", user: "root", file: write("two", "a\nhidden\n"), says: "one line"},
	} {
		got, err := login{User: c.user, PasswordFile: c.file}.Credentials(environ.Vars{environ.Password + "=" + c.variable})
		if (err == nil) != (c.says == "") || err == nil && got != c.want {
			t.Errorf("%s: %q with password %q, %v", c.name, got.User, got.Password, err)
		}
		if err != nil && (!strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), "hidden")) {
			t.Errorf("%s: %v, want %q", c.name, err, c.says)
		}
	}
}

// TestPasswordIsNotPrinted: neither the help page nor a plan shows a password.
func TestPasswordIsNotPrinted(t *testing.T) {
	t.Parallel()
	env := []string{"ELASTIC_ETCD_USER=root:hidden", environ.Password + "=hidden"}
	line := "-name=a -timeout=300ms -dead-after=200ms -etcd-version=any -v=9 -data-dir=" + t.TempDir() + " -discovery=" + deadDiscovery(t)
	for _, args := range []string{"--help", "plan --help", "plan -o=json " + line, "plan " + line, line, "-bogus"} {
		_, stdout, stderr := elastic(t, env, strings.Fields(args)...)
		if strings.Contains(stdout+stderr, "hidden") {
			t.Errorf("elastic-etcd %s prints the password:\n%s%s", args, stdout, stderr)
		}
	}
}
