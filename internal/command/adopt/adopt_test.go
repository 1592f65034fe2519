package adopt

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestKeepRefuses(t *testing.T) {
	for _, c := range []struct {
		given Flags
		says  string
	}{
		{Flags{"initial-cluster-state": "new"}, "second cluster"},
		{Flags{"discovery": "http://discovery.example.org/token"}, "second cluster"},
		{Flags{"discovery-token": "token"}, "second cluster"},
		{Flags{"user": "root:hunter2"}, "--user=root --password-file=FILE"},
		{Flags{"user": "root"}, "--user=root --password-file=FILE"},
		{Flags{"user": "root", "password-file": "/dev/null"}, "regular file"},
	} {
		if _, err := FlagsToStore(c.given); err == nil || !strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%v: %v, want %q", c.given, err, c.says)
		}
	}
}

func TestKeepMakesPathsAbsolute(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	kept, err := FlagsToStore(Flags{"cert": "root.pem", "history-dir": "no", "dead-after": "3s"})
	if err != nil || kept["cert"] != filepath.Join(dir, "root.pem") || kept["history-dir"] != "no" || kept["dead-after"] != "3s" {
		t.Errorf("%v, %v", kept, err)
	}
}

func TestReachableURL(t *testing.T) {
	const local, far, other = "http://127.0.0.1:2379", "http://10.0.0.1:2379", "http://10.1.0.1:2379"
	for _, c := range []struct {
		name       string
		advertised []string
		reached    string
		want       string
	}{
		{"loopback comes first", []string{local, far}, local, far},
		{"only one of two networks is reached", []string{other, far}, far, far},
		{"down", []string{local, far}, "", far},
		{"advertises etcd's default", []string{local}, far, far},
		{"alone at localhost", []string{local}, local, local},
		{"never started", nil, "", ""},
	} {
		got := reachableURL(joiner.Member{ClientURLs: c.advertised, Health: joiner.Health{Reached: c.reached}})
		if got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestLacking(t *testing.T) {
	has := environ.Vars{"ELASTIC_ETCD_ENDPOINTS=http://a:2379,http://b:2379", "ELASTIC_ETCD_DEAD_AFTER=3s"}
	if lines := missingLines(has, Flags{"endpoints": "http://b:2379", "dead-after": "3s"}); lines != nil {
		t.Errorf("the same flags lack %q", lines)
	}
	want := []string{"ELASTIC_ETCD_DEAD_AFTER=5s", "ELASTIC_ETCD_ENDPOINTS=http://a:2379,http://b:2379,http://c:2379"}
	if lines := missingLines(has, Flags{"endpoints": "http://c:2379", "dead-after": "5s"}); !slices.Equal(lines, want) {
		t.Errorf("%q, want %q", lines, want)
	}
}
