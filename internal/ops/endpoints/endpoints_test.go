package endpoints

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func voter(clientURLs ...string) joiner.Member {
	return joiner.Member{ID: 1, PeerURLs: []string{"http://10.0.0.1:2380"}, ClientURLs: clientURLs}
}

func TestListOf(t *testing.T) {
	learner := voter("http://learner:2379")
	learner.Learner = true
	outvoted := voter("http://outvoted:2379")
	outvoted.IsOutvoted = true
	c := joiner.Cluster{Members: []joiner.Member{
		voter("https://b:2379", "http://b:2378"), voter("http://[fd00::1]:2379/"), learner, outvoted, voter(), voter("http://localhost:2379", "http://a:2379"),
	}}
	for tls, want := range map[bool]string{
		false: "http://[fd00::1]:2379,http://a:2379,http://b:2378",
		true:  "http://[fd00::1]:2379,http://a:2379,https://b:2379",
	} {
		if l, err := ListOf(c, tls); err != nil || strings.Join(l.URLs, ",") != want {
			t.Errorf("TLS %t: %q, %v", tls, l.URLs, err)
		}
	}
}

func TestUnusableURLs(t *testing.T) {
	for _, url := range []string{
		"http://a:1\nX=1", "http://a:1\n", "http://$(id):1", "http://a;b:1", "http://a,b:1", "http://a'b:1", "http://a b:1", "http://u:p@a:1", "http://-a:1",
		"http://[fe80::1%25eth0]:1", "http://a:1/x", "http://a", "unix://a:1", "http://0.0.0.0:2379", "http://[::]:2379", "http://127.0.0.1:2379", "",
		"http://172.17.0.1:2379",
	} {
		_, err := ListOf(joiner.Cluster{Members: []joiner.Member{voter(url)}}, false)
		if exit.Code(err) != 78 || strings.Contains(err.Error(), "\n") {
			t.Errorf("%q: %v", url, err)
		}
	}
}

func TestRender(t *testing.T) {
	l := List{Cluster: 0xc1, URLs: []string{"http://a:1", "https://b:2"}}
	for f, want := range map[Format]string{
		{Kind: "text"}: "http://a:1,https://b:2\n",
		{Kind: "env", Variable: "X", NoScheme: true}: "X=a:1,b:2\n",
		{Kind: "json"}: "{\n  \"cluster_id\": \"c1\",\n  \"endpoints\": [\n    \"http://a:1\",\n    \"https://b:2\"\n  ]\n}\n",
	} {
		if got := string(f.Render(l)); got != want {
			t.Errorf("%+v: %q", f, got)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestWriteKeepsRights(t *testing.T) {
	f, l := File{Path: filepath.Join(t.TempDir(), "list")}, List{Cluster: 1, URLs: []string{"http://a:1"}}
	must(t, os.WriteFile(f.Path, nil, 0o600))
	owner := os.Getuid()
	if owner == 0 {
		owner = 65534
		must(t, os.Chown(f.Path, owner, owner))
	}

	for _, want := range []bool{true, false} {
		if changed, err := f.Write(l, new(State)); changed != want || err != nil {
			t.Errorf("changed: %t, want %t: %v", changed, want, err)
		}
	}

	info, err := os.Stat(f.Path)
	must(t, err)
	if uid := int(info.Sys().(*syscall.Stat_t).Uid); info.Mode() != 0o600 || uid != owner {
		t.Errorf("mode %s, owner %d", info.Mode(), uid)
	}
}

func TestReadState(t *testing.T) {
	f := File{Path: filepath.Join(t.TempDir(), "list")}
	stored, err := os.ReadFile("testdata/state-1.json")
	must(t, err)
	must(t, os.WriteFile(f.statePath(), stored, 0o644))
	if m, err := f.ReadState(); err != nil || m.Cluster != 0xc1 || !m.Pending || len(m.Seeds) != 2 || !slices.Equal(m.Members, []joiner.ID{1, 2}) {
		t.Errorf("%+v, %v", m, err)
	}

	must(t, os.WriteFile(f.statePath(), stored[:20], 0o644))
	if _, err := f.ReadState(); err == nil || !strings.Contains(err.Error(), f.statePath()) {
		t.Errorf("a truncated record: %v", err)
	}

	must(t, os.Symlink("other", f.Path))
	if _, err := f.ReadState(); err == nil || !strings.Contains(err.Error(), "is a link") {
		t.Errorf("a link: %v", err)
	}
}

func TestDisputeNamesServersOfTrackedCluster(t *testing.T) {
	disputes := []joiner.Dispute{
		{Cluster: 1, One: joiner.Witness{URL: "http://unrelated:2379"}},
		{Cluster: 2, One: joiner.Witness{URL: "http://tracked:2379"}},
	}
	err := Search{Last: State{Cluster: 2}}.checkDisputes(disputes)
	if err == nil || !strings.Contains(err.Error(), "http://tracked:2379") {
		t.Errorf("got %v, want an error that names the server of the tracked cluster", err)
	}
	must(t, Search{Last: State{Cluster: 3}}.checkDisputes(disputes))
}
