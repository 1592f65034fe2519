package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestSnapshotUsage: a file that is not a snapshot is refused, and a usage error names its cause.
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
		{"snapshot", 2, "needs a command: save, list"},
		{"snapshot check a b", 2, "takes at most one file"},
		{"snapshot get", 2, "needs the prefix"},
		{"snapshot get " + file, 2, "takes the prefix of the keys"},
		{"snapshot get --at=0 / " + file, 2, "a revision of at least 1"},
		{"snapshot get --at=2020-01-01 / " + file, 78, "pass a revision instead"},
		{"snapshot log --since=2020-01-01 / " + file, 78, "pass a revision instead"},
		{"snapshot log --since=9 --until=3 / " + file, 2, "is before --since"},
		{"snapshot log -o=json / " + file, 78, "is not a complete snapshot"},
		{"snapshot check " + file, 78, "is not a complete snapshot: it does not end with a hash"},
		{"snapshot check " + dir, 78, "give the path of the snapshot file"},
		{"snapshot check " + dir + "/none", 78, "no such file"},
		{"snapshot check --write= " + file, 2, "must be the path of a new file"},
		{"snapshot check --write=- " + file, 2, "must be the path of a new file"},
		{"snapshot check --restore --write=" + dir + " " + file, 2, "write the file first"},
		{"snapshot check --write=" + file + " " + file, 78, "never replaces a file"},
		{"snapshot check --write=" + dir + "/none/ " + file, 78, "the directory of --write cannot be used"},
		{"snapshot check --write=" + dir + " " + file, 78, "is not a complete snapshot"},
		{"snapshot save --keep=0", 2, "--keep=0 must be at least 1"},
		{"snapshot save --run=/none", 78, "no such file"},
		{"snapshot save " + dir, 2, "takes no argument"},
		{"snapshot save --dir", 2, "a value is missing after --dir (see elastic-etcd snapshot save --help)"},
		{"snapshot save --bucket=s3://backups/etcd", 2, "only encrypted snapshots are uploaded"},
		{"snapshot save --bucket=backups", 2, "has the form s3://BUCKET/PREFIX"},
		{"snapshot check s3://id:key@backups", 2, "must not contain keys"},
		{"setup --snapshot-recipient=age1typo", 2, "--snapshot-recipient, entry 1: it is not an age public key"},
		{"restore", 2, "takes one file"},
		{"restore --at=5", 2, "are in /var/backups/etcd), or else --keys=PREFIX or --all-keys"},
		{"restore --bump-revision=-1 " + file, 2, "must not be negative"},
		{"restore " + file, 78, "is not a complete snapshot"},
		{"restore --etcdutl=etcdutl " + file, 78, "not found in $PATH"},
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
