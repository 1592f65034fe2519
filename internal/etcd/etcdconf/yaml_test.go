package etcdconf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func write(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestFileSettings covers the forms that the end-to-end test TestConfigFileAsSaved cannot observe in a running
// etcd.
func TestFileSettings(t *testing.T) {
	for name, c := range map[string]struct{ text, flag, want string }{
		"etcd's default name":      {"name:\n", "name", "default"},
		"etcd's default data dir":  {"name: n1\ndata-dir: ''\n", "data-dir", "n1.etcd"},
		"a peer's file":            {"peer-transport-security:\n  Cert-File: /p.pem\n", "peer-cert-file", "/p.pem"},
		"a client's file":          {"client-transport-security: {cert-file: /c.pem}\n", "cert-file", "/c.pem"},
		"a flag that is no key":    {"peer-cert-file: /p.pem\n", "peer-cert-file", ""},
		"a list":                   {"peer-transport-security:\n  allowed-cn: [a, b]\n", "peer-cert-allowed-cn", "a,b"},
		"an empty section":         {"peer-transport-security:\n", "peer-cert-file", ""},
		"a boolean of YAML 1.1":    {"client-transport-security:\n  auto-tls: yes\n", "auto-tls", "true"},
		"a number beyond 32 bits":  {"quota-backend-bytes: 17179869184\n", "quota-backend-bytes", "17179869184"},
		"a file of comments alone": {"# nothing\n", "wal-dir", ""},
	} {
		conf := OfFile(write(t, t.TempDir(), "etcd.yml", c.text))
		if got := conf.Get(c.flag); conf.ReadErr != nil || got != c.want {
			t.Errorf("%s: %s is %q, want %q: %v", name, c.flag, got, c.want, conf.ReadErr)
		}
	}
}

func TestBadFile(t *testing.T) {
	for text, says := range map[string]string{
		"ETCD_NAME=n1\n":                    "belongs in EnvironmentFile=",
		"name: n1\n\tdata-dir: /x\n":        "line 2",
		"name: 1\n":                         "name: etcd expects a single string",
		"snapshot-count: '10'\n":            "snapshot-count: etcd expects a whole number here: write 10 without quotes",
		"election-timeout: 5s\n":            "write 5000 (milliseconds",
		"quota-backend-bytes: 8Gi\n":        "write 8589934592 (bytes",
		"grpc-keepalive-timeout: 20s\n":     "write 20000000000 (nanoseconds",
		"pre-vote: 'on'\n":                  "write true, without quotes",
		"peer-transport-security: /p.pem\n": "indented lines",
	} {
		path := write(t, t.TempDir(), "etcd.yml", text)
		if err := OfFile(path).Check(); err == nil || !strings.Contains(err.Error(), says) || !strings.Contains(err.Error(), path) {
			t.Errorf("%q: %v, want %q", text, err, says)
		}
	}
}

// TestMerged checks that no setting remains, in any spelling, with which etcd would bootstrap a cluster by itself.
func TestMerged(t *testing.T) {
	conf := OfFile(write(t, t.TempDir(), "etcd.yml", `Name: old
Initial-Cluster: a=http://a:2380
initial-cluster-state: new
discovery-srv: example.org
discovery-config: {token: t}
quota-backend-bytes: 17179869184
auto-compaction-retention: "1"
unknown: [kept]
`))
	got, err := conf.Merged(joiner.EtcdConfig{Name: "no", DataDir: "/d # e", InitialClusterState: joiner.StateExisting})
	want := `auto-compaction-retention: "1"
data-dir: '/d # e'
initial-cluster-state: existing
name: "no"
quota-backend-bytes: 17179869184
unknown:
- kept
`
	if err != nil || string(got) != want {
		t.Errorf("%v, merged:\n%s", err, got)
	}
}

func TestYAMLThatExpands(t *testing.T) {
	long, aliases := strings.Repeat("x", 40_000), "\nl: ["+strings.Repeat("*s,", 200)+"]"
	doubling := "a0: &a0 [x]\n"
	for i := range 60 {
		doubling += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}

	for name, text := range map[string]string{
		"a text":      "s: &s " + long + aliases,
		"binary data": "s: &s !!binary " + long + aliases,
		"a key":       "s: &s\n  ? " + long + "\n  : 1" + aliases,
		"merge keys":  "s: &s {k: " + long + "}\nl: [" + strings.Repeat("{<<: *s},", 200) + "]",
		"doubling":    doubling,
		"a cycle":     "s: &s [*s]",
		"nesting":     "s: " + strings.Repeat("[", 9000) + strings.Repeat("]", 9000),
	} {
		if _, err := parseDocument([]byte(text)); err == nil || !strings.Contains(err.Error(), "more than 4 MiB") {
			t.Errorf("%s: %v", name, err)
		}
	}

	doc, err := parseDocument([]byte("cors: '*'\na: &tls {cert-file: c}\nb: {<<: *tls, key-file: k}\n"))
	if got := string(doc["b"]); err != nil || got != `{"cert-file":"c","key-file":"k"}` {
		t.Errorf("a usual alias: %s, %v", got, err)
	}
}
