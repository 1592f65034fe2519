package etcds

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

// TestCacheInHome checks that both root and nobody can run the programs of a cache in another user's home.
func TestCacheInHome(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("NOT TESTED: a directory of another user needs root (.ci/run has it)")
	}

	home := t.TempDir()
	t.Setenv(CacheEnv, home)
	dir, script := filepath.Join(home, utlVersion), []byte("#!/bin/sh\n")
	if err := errors.Join(
		os.Mkdir(dir, 0o755), os.WriteFile(filepath.Join(dir, serverFile), script, 0o775), os.WriteFile(filepath.Join(dir, utlFile), script, 0o775),
		os.Chown(home, 1001, 1001), os.Chmod(home, 0o750),
	); err != nil {
		t.Fatal(err)
	}

	remove, err := UseCopies()
	t.Cleanup(func() { copies.dir = "" })
	server, serverErr := Binary(utlVersion)
	util, utilErr := Etcdutl()
	if err := errors.Join(err, serverErr, utilErr); err != nil {
		t.Fatal(err)
	}

	for _, program := range []string{server, util} {
		asNobody := exec.Command(program)
		asNobody.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
		if err := errors.Join(boundedfile.OnlyRoot("/", program), asNobody.Run()); err != nil {
			t.Error(err)
		}
	}

	remove()
	if _, err := os.Stat(server); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s was not removed: %v", server, err)
	}
}
