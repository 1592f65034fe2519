package clientcheck

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ui/output"
)

// The end-to-end test TestClientCheck compares the results with Patroni itself.

func write(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "patroni.yml")
	if err := os.WriteFile(file, []byte("scope: pg\nname: n1\n"+text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func check(t *testing.T, o Options) (Report, string) {
	t.Helper()
	t.Setenv("PATH", "") // no Patroni
	o.Version = "4.1.1"
	if o.User == "" {
		o.User = fmt.Sprint(os.Geteuid())
	}
	r, err := Run(t.Context(), o)
	if err != nil || r.Problem == nil {
		t.Fatalf("want a problem, got %+v, %v", r, err)
	}
	return r, output.TextOf(r)
}

func TestTarget(t *testing.T) {
	for _, c := range []struct{ text, env, urls, watched string }{
		{"etcd3: {hosts: 'a, b:1,[::1]:2', port: 3}", "", "http://a:3 http://b:1 http://[::1]:2", "/service/pg/"},
		{"namespace: a//b\netcd3: {host: 'a:1', port: 2, protocol: https}", "", "https://a:2", "/a/b/pg/"},
		{"namespace: ''\netcd3: {hosts: '::1:2'}", "", "http://[::1]:2", "/pg/"},
		{"etcd3: {url: 'http://[::1]'}", "", "http://[::1]:2379", "/service/pg/"},
		{"a: '\t' #\t\nb: |\n  x\ty\netcd3: {host: !!str a}", "", "http://a:2379", "/service/pg/"},
		{"base: &base {host: a, port: 1}\netcd3: {<<: *base, port: 2}", "", "http://a:2", "/service/pg/"},
		{"a: &a {host: a}\nb: &b {host: b, port: 2}\netcd3: {<<: [*a, *b]}", "", "http://a:2", "/service/pg/"},
		{"etcd3: &loop {<<: *loop, host: a}", "", "http://a:2379", "/service/pg/"},
		{"citus: {group: 0, database: d}\netcd3: {url: 'https://u:p@a/'}", "", "https://a:2379", "/service/pg/"},
		{"citus: {group: 2, database: d}", "PATRONI_ETCD3_HOSTS='a:1','b:2' PATRONI_SCOPE=db", "http://a:1 http://b:2", "/service/db/2/"},
	} {
		o := Options{Path: write(t, c.text), Env: strings.Fields(c.env)}
		config, problem, err := readConfig(o)
		if problem != nil || err != nil {
			t.Fatalf("%s: %v, %v", c.text, problem, err)
		}
		got, problem := newTarget(t.Context(), o.Path, config)
		if problem != nil || !slices.Equal(got.urls, strings.Fields(c.urls)) || got.watchedDir != c.watched {
			t.Errorf("%s: got %+v, %v", c.text, got, problem)
		}
	}
}

func TestMistakeHasItsLineAndNoPassword(t *testing.T) {
	for text, line := range map[string]string{
		"etcd3:\n  password: *hunter2\n":                 "",
		"etcd3:\n\tpassword: hunter2\n":                  ":4",
		"etcd3:\n  username: u\n  password: [hunter2]\n": ":5",
		"etcd3:\n  hosts: u:hunter2@a:2379\n":            ":4",
		"#\t\netcd3:\n  password: hunter2\t# new\n":      ":5",
		"etcd3:\n  password:\t'hunter2'\n":               ":4",
		"restapi:\n  auth:\n    password: !hunter2\n":    ":5",
		"---\npassword: hunter2\n":                       ":3",
		"etcd3:\n  url: http://u:hunter2\n":              ":4",
	} {
		file := write(t, text)
		if r, out := check(t, Options{Path: file}); r.Problem.Cause != badConfig || r.Problem.Place != file+line || strings.Contains(out, "hunter2") {
			t.Errorf("%q:\n%s", text, out)
		}
	}
}

func TestFileInUTF16(t *testing.T) {
	file, text := write(t, ""), []byte{0xff, 0xfe}
	for _, c := range []byte("scope: pg\nname: n1\netcd3: {host: '127.0.0.1:1'}\n") {
		text = append(text, c, 0)
	}
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	if r, out := check(t, Options{Path: file}); r.Problem.Cause != badConfig {
		t.Error(out)
	}
}

func TestFileAboveTheLimit(t *testing.T) {
	if _, out := check(t, Options{Path: write(t, strings.Repeat("#\n", 1<<20))}); !strings.Contains(out, "too large") {
		t.Errorf("want the size as the cause:\n%s", out)
	}
}

func TestFileOfAnotherUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root, to read a file as another user")
	}
	if r, out := check(t, Options{Path: write(t, ""), User: "nobody"}); r.Problem.Cause != unreadableFile {
		t.Error(out)
	}
}

// TestHostThatNeverAnswers hangs if a request lacks a timeout.
func TestHostThatNeverAnswers(t *testing.T) {
	if testing.Short() {
		t.Skip("needs a run without -short, because it waits for a timeout")
	}
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	if r, out := check(t, Options{Path: write(t, fmt.Sprintf("etcd3: {hosts: '%s,%[1]s,%[1]s'}", silent.Addr()))}); r.Problem.Cause != unreachable {
		t.Error(out)
	}
}

func TestAliasesDoNotMultiply(t *testing.T) {
	const n = 5000
	lines := func(format string) string {
		var b strings.Builder
		for i := range n {
			fmt.Fprintf(&b, format, i, i+1)
		}
		return b.String()
	}

	for name, text := range map[string]string{
		"aliases":      "big: &a\n  host: a\n" + lines("  k%d: %d\n") + lines("a%d_%d: *a\n") + "etcd3: *a\n",
		"merge keys":   "m0: &m0 {host: a}\n" + lines("m%[2]d: &m%[2]d {<<: [*m%[1]d, *m%[1]d], k%[2]d: 1}\n") + fmt.Sprintf("etcd3: *m%d\n", n),
		"empty values": "etcd3:\n  host: a\n" + lines("  k%d_%d:\n"),
	} {
		c, problem, err := readConfig(Options{Path: write(t, text)})
		if problem != nil || err != nil || c["etcd3.host"].Value != "a" || len(c) > 3*n {
			t.Errorf("%s: %d settings with the host %q, %v, %v", name, len(c), c["etcd3.host"].Value, problem, err)
		}
	}
}
