package generator

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

func TestOverriddenPathsOfAHookAreIgnored(t *testing.T) {
	const (
		variable = "ELASTIC_ETCD_METRICS_DIR"
		setsA    = "Environment=" + variable + "=/srv/a\n"
		hook     = "ExecStartPre=+/usr/bin/elastic-etcd apply "
	)
	h := Host{Root: tree(t, map[string]string{
		"etc/default/overriding": variable + "=/srv/file\n",
		"etc/default/with-key":   "KEY='-----BEGIN'\n" + variable + "=/srv/file\n",
		"etc/default/writable":   variable + "=/srv/forged\n",
		"etc/default/unrelated":  "ETCD_NAME=db1\n",
	})}
	if err := os.Chmod(filepath.Join(h.Root, "etc/default/writable"), 0o666); err != nil {
		t.Fatal(err)
	}
	saved := hookstate.GeneratorInput{Unit: "etcd.service", Environment: environ.Vars{variable + "=/srv/saved"}}

	for _, c := range []struct{ lines, want string }{
		{hook, "/srv/saved"},
		{hook + "--metrics-dir=/srv/a", "/srv/a"},
		{hook + "--metrics-dir=/srv/a --metrics-dir=/srv/b", "/srv/b"},
		{hook + "--metrics-dir /srv/b --metrics-dir '/srv/a'", "/srv/a"},
		{hook + "--metrics-dir=/srv/a --metrics-dir=${DIR}", "/srv/saved"},
		{setsA, "/srv/a"},
		{setsA + "Environment=" + variable + "=/srv/b", "/srv/b"},
		{setsA + "Environment=" + variable + "=", "/srv/saved"},
		{"EnvironmentFile=-/etc/default/overriding\n" + setsA, "/srv/file"},
		{"EnvironmentFile=/etc/default/overriding", "/srv/file"},
		{setsA + "EnvironmentFile=/etc/default/with-key", "/srv/file"},
		{setsA + "EnvironmentFile=/etc/default/writable", "/srv/a"},
		{setsA + "EnvironmentFile=/etc/default/unrelated", "/srv/a"},
		{setsA + "EnvironmentFile=-/etc/default/missing", "/srv/a"},
	} {
		in := h.withEditedPaths(saved, [][]byte{[]byte("[Service]\n" + c.lines + "\n")})
		if got := cmp.Or(in.Flags.Get(variable), in.Environment.Get(variable)); got != c.want {
			t.Errorf("%s in a unit with %q = %q, want %q", variable, c.lines, got, c.want)
		}
	}
}
