package etcdunit

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/settings"
)

func TestCommentBehindTheConfigFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "etcd")
	if err := os.WriteFile(file, []byte("\nETCD_CONFIG_FILE="+file+".yml # new\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	u := generator.Unit{Name: "etcd.service", Command: []string{"/usr/bin/etcd"}, EnvironmentFiles: []string{file}}
	err := Of(u).Next().CheckSettings(settings.Options{})
	if want := file + ":2: ETCD_CONFIG_FILE has a comment"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

// TestIneffectiveSyntaxErrors: a mistyped line only stops a join if etcd gets its value.
func TestIneffectiveSyntaxErrors(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(dir+"/$data", 0o700); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		text, flag string
		harmful    bool
	}{
		{"ETCD_NAME=$HOSTNAME", "--log-level=warn", true},
		{"ETCD_NAME=$HOSTNAME", "--name=${ETCD_NAME}", true},
		{"ETCD_NAME=$HOSTNAME", "--name=n1", false},
		{"ETCD_NAME=$HOSTNAME\nELASTIC_ETCD_NAME=n1", "--log-level=warn", false},
		{"ETCD_NAME=n ETCD_DATA_DIR=/srv", "--name=n1", true},
		{"ETCD_DATA_DIR=" + dir + "/$other", "--name=n1", true},
		{"ETCD_DATA_DIR=" + dir + "/$data", "--name=n1", false},
		{"ETCD_DATA_DIR=" + dir + "\nexport ETCD_DATA_DIR=/srv", "--name=n1", true},
	} {
		if err := os.WriteFile(dir+"/etcd", []byte(c.text+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		u := generator.Unit{Name: "etcd.service", Command: []string{"/usr/bin/etcd", c.flag}, EnvironmentFiles: []string{dir + "/etcd"}}
		if harmful, doubtful := Of(u).Next().SyntaxErrors(nil); len(harmful)+len(doubtful) != 1 || (len(harmful) == 1) != c.harmful {
			t.Errorf("%+v: harmful %q, doubtful %q", c, harmful, doubtful)
		}
	}
}
