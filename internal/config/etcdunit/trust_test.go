package etcdunit

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

// packagedHost returns a directory in which etc and lib belong to the user nobody, as a package
// gives them to etcd's user.
func packagedHost(t *testing.T) string {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("NOT TESTED: files of other users need root")
	}

	dir := t.TempDir()
	cmd := exec.Command("sh", "-ec", `chmod 755 . ..; mkdir -p etc lib roots group sticky old/member/snap
		touch old/member/snap/db; echo key >etc/key; echo secret >roots/key; chmod 600 etc/key roots/key
		ln -s ../roots lib/link; chown -hR nobody etc lib; chgrp $(id -g nobody) group sticky; chmod 770 group; chmod 1770 sticky`)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	return dir
}

// check reads a unit whose file has these lines, with @ for the directory.
func check(t *testing.T, dir, user, lines string) error {
	t.Helper()
	file := filepath.Join(dir, "etc/etcd.conf")
	if err := os.WriteFile(file, []byte(strings.ReplaceAll(lines, "@", dir)), 0o644); err != nil {
		t.Fatal(err)
	}
	u := generator.Unit{Name: "etcd.service", User: user, Command: []string{"/usr/bin/etcd"}, WorkingDirectory: dir + "/lib", EnvironmentFiles: []string{file}}
	if !strings.HasPrefix(lines, "ETCD_") {
		u.EnvironmentFiles, u.Command = nil, append(u.Command, "--config-file", file)
	}
	return Of(u).Next().CheckSettings(settings.Options{})
}

func TestDirectoriesOfAnotherUser(t *testing.T) {
	dir := packagedHost(t)
	for _, c := range []struct{ user, lines, refused string }{
		{"nobody", "ETCD_DATA_DIR=@/lib", ""},
		{"nobody", "ETCD_DATA_DIR=@/lib/a/b\nETCD_WAL_DIR=@/group/wal\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://a:1", ""},
		{"nobody", "ETCD_NAME=n1", ""},
		{"nobody", "name: n1\ndata-dir: @/lib/n1", ""},
		{"nobody", "data-dir: @/roots/n1", "data-dir"},
		{"nobody", "ETCD_NAME=../roots/n1", "data-dir"},
		{"nobody", "ETCD_DATA_DIR=@/roots", "data-dir"},
		{"nobody", "ETCD_DATA_DIR=@/old", "data-dir"},
		{"nobody", "ETCD_DATA_DIR=@/sticky", "data-dir"},
		{"nobody", "ETCD_DATA_DIR=@/lib/link/new", "data-dir"},
		{"nobody", "ETCD_DATA_DIR=@/lib/later/../new", "data-dir"},
		{"nobody", "ETCD_DATA_DIR=/proc/self/root@/lib", "data-dir"},
		{"nobody", "ETCD_DATA_DIR=@/lib\nETCD_WAL_DIR=@/roots/wal", "wal-dir"},
		{"", "ETCD_DATA_DIR=@/lib/n1", ""},
		{"", "ETCD_DATA_DIR=@/old", ""},
		{"", "ETCD_DATA_DIR=@/roots", "data-dir"},
	} {
		err := check(t, dir, c.user, c.lines)
		if (err == nil) != (c.refused == "") || err != nil && (!strings.Contains(err.Error(), "--"+c.refused+" refused") || !strings.Contains(err.Error(), "/etc belongs to user")) {
			t.Errorf("User=%s, %q: %v, want refused: %q", c.user, c.lines, err, c.refused)
		}
	}
}

// After the loss of a disk, the printed command creates the data directory. Its parent remains owned by root.
func TestMissingDirectoryBelowRoots(t *testing.T) {
	dir := packagedHost(t)
	const line = "data-dir: @/roots/my etcd"
	err := check(t, dir, "nobody", line)
	if err == nil {
		t.Fatal("not refused")
	}

	_, command, _ := strings.Cut(err.Error(), ", run ")
	command, _, _ = strings.Cut(command, ", or ")
	if out, err := exec.Command("sh", "-ec", command).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", command, err, out)
	}

	if err := check(t, dir, "nobody", line); err != nil {
		t.Errorf("after %q: %v", command, err)
	}
}

// A key file is read with the permissions of the user who chose it, even if it is later replaced by a symbolic link.
func TestKeyOfAnotherUser(t *testing.T) {
	for _, user := range []string{"nobody", ""} {
		dir := packagedHost(t)
		key := filepath.Join(dir, "etc/key")
		if err := check(t, dir, user, "ETCD_PEER_KEY_FILE=@/etc/key"); err != nil {
			t.Fatal(err)
		}
		if b, err := boundedfile.Read(key); string(b) != "key\n" {
			t.Errorf("User=%s, its own key: %q, %v", user, b, err)
		}
		if err := errors.Join(os.Remove(key), os.Symlink("../roots/key", key)); err != nil {
			t.Fatal(err)
		}
		if b, err := boundedfile.Read(key); !errors.Is(err, fs.ErrPermission) {
			t.Errorf("User=%s, a key of root: %q, %v", user, b, err)
		}
	}
}
