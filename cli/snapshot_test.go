package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestSnapshotUsage: what is no snapshot needs a human, and wrong usage is named.
func TestSnapshotUsage(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "backup.db")
	if err := os.WriteFile(file, []byte("text"), 0o600); err != nil {
		t.Fatal(err)
	}
	util := filepath.Join(dir, "etcdutl")
	if err := os.WriteFile(util, []byte("#!/bin/sh\necho 'etcdutl version: 3.5.1'\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", "/nowhere")
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"snapshot", 2, "needs a command: save or check"},
		{"snapshot check", 2, "takes one file"},
		{"snapshot check " + file, 78, "is not a complete snapshot: it does not end with a hash"},
		{"snapshot check " + dir, 78, "name the snapshot itself"},
		{"snapshot check " + dir + "/none", 78, "no such file"},
		{"snapshot save --keep=0", 2, "--keep=0 is not a number from 1"},
		{"snapshot save --run=/none", 78, "no such file"},
		{"snapshot save " + dir, 2, "takes no argument"},
		{"snapshot save --dir", 2, "a value is missing after --dir (see elastic-etcd snapshot save --help)"},
		{"restore", 2, "takes one file"},
		{"restore --bump-revision=-1 " + file, 2, "is below 0"},
		{"restore " + file, 78, "there is no etcdutl in PATH"},
		{"restore --etcdutl=/bin/echo " + file, 78, "/bin/echo is not etcdutl: \"/bin/echo version\" prints \"version\""},
		{"restore --etcdutl=" + util + " " + file, 78, "it has no --bump-revision"},
		{"restore --bump-revision=0 --etcdutl=" + util + " " + file, 78, "is not a complete snapshot"},
	} {
		code, stdout, stderr := elastic(t, nil, strings.Fields(c.args)...)
		if code != c.code || stdout != "" || !strings.Contains(stderr, c.want) {
			t.Errorf("%s: exit code %d, %q, %q", c.args, code, stdout, stderr)
		}
	}
}

// TestRunWith: a program gets the path as one argument, and no passwords.
func TestRunWith(t *testing.T) {
	dir := t.TempDir()
	program := filepath.Join(dir, "program")
	if err := os.WriteFile(program, []byte("#!/bin/sh\necho \"$# $1\"\nenv\nexit 3\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	env := environ.Vars{"ELASTIC_ETCD_PASSWORD=secret", "ETCD_NAME=n1", "KEY=kept"}
	err := runWith(t.Context(), program, "a path; with spaces", env, &out)
	if err == nil || !strings.Contains(err.Error(), "exit status 3") || !strings.HasPrefix(out.String(), "1 a path; with spaces\n") {
		t.Errorf("%v: %s", err, out.String())
	}
	if strings.Contains(out.String(), "ETCD") || !strings.Contains(out.String(), "KEY=kept") {
		t.Errorf("the environment is %s", out.String())
	}
}

// TestFormerOf: hosts that joined after the first restore of three must stay down, too.
func TestFormerOf(t *testing.T) {
	snapshot := joiner.ID(1)
	second := joiner.Disk{ClusterID: 3, Restore: joiner.Recovered{Former: []joiner.ID{1, 2}}}
	for name, c := range map[string]struct {
		disk  joiner.Disk
		found shownSnapshot
		want  []joiner.ID
	}{
		"a new host":      {joiner.Disk{}, shownSnapshot{Cluster: &snapshot}, []joiner.ID{1}},
		"another name":    {joiner.Disk{ClusterID: 1}, shownSnapshot{}, []joiner.ID{1}},
		"a third restore": {second, shownSnapshot{Cluster: &snapshot}, []joiner.ID{1, 2, 3}},
	} {
		if got := formerOf(c.disk, c.found); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
