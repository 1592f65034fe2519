package cli

import (
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/discovery/server"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/help"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestFullStdout: output that is lost is neither success nor wrong usage.
func TestFullStdout(t *testing.T) {
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Skipf("SKIPPED: %v", err)
	}
	defer full.Close()
	service := discoveryService(t)
	_, token, _ := elastic(t, nil, "discovery", "new", "--size=1", "--server="+service)
	host := " -name=n1 -initial-advertise-peer-urls=http://127.9.9.2:1 -client-port=2 -data-dir=" + t.TempDir() + " -discovery=" + token
	lines := []string{"--help", "help", "help plan", "snapshot help save", "--version", "version -o json", "completion bash", "complete st",
		"discovery new --size=1 --server=" + service, "discovery show " + token, "discovery show -o json " + token,
		"plan" + host, "plan -o json" + host, "status --watch" + host, "explain -o json"}
	for _, c := range help.Documented(new(app).root()) {
		lines = append(lines, c.Name+" --help")
	}
	for _, line := range lines {
		var log strings.Builder
		a := &app{args: strings.Fields("elastic-etcd " + line), env: environ.Vars{"ELASTIC_ETCD_HISTORY_DIR=" + t.TempDir()}, stdout: full, stderr: &log, hostRoot: t.TempDir()}
		if code := a.run(t.Context()); code != exit.CodeUnexpected && code != joiner.ExitNotNow || !strings.Contains(log.String(), "no space left") || strings.Contains(log.String(), "--help") {
			t.Errorf("%s: exit code %d: %s", line, code, &log)
		}
	}
}

func discoveryService(t *testing.T) (url string) {
	t.Helper()
	store, err := server.Open(filepath.Join(t.TempDir(), "tokens.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	service, err := server.New(store, server.Options{})
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewServer(service)
	t.Cleanup(s.Close)
	return s.URL
}
