package target

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/settings"
)

func TestCommentBehindTheConfigFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "etcd")
	if err := os.WriteFile(file, []byte("\nETCD_CONFIG_FILE=/etc/etcd.yml # new\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	u := generator.Unit{Name: "etcd.service", Command: []string{"/usr/bin/etcd"}, EnvironmentFiles: []string{file}}
	err := Of(u).CheckSettings(settings.Options{})
	if want := file + ":2: ETCD_CONFIG_FILE has a comment"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
