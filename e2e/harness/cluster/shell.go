package cluster

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// Shell starts a script in the host's directory, with elastic-etcd and the host's etcd on PATH.
func (h *Host) Shell(script string, env ...string) *Running {
	h.lab.t.Helper()
	etcd, err := etcds.Binary(h.Version)
	if err != nil {
		h.lab.t.Fatalf("start a script on %s: %v", h.Name, err)
	}
	for name, binary := range map[string]string{"etcd": etcd, "elastic-etcd": h.lab.Binary()} {
		if err := os.Symlink(binary, filepath.Join(h.dir, name)); err != nil && !errors.Is(err, fs.ErrExist) {
			h.lab.t.Fatalf("start a script on %s: %v", h.Name, err)
		}
	}
	env = append([]string{"PATH=" + h.dir + ":" + os.Getenv("PATH")}, env...)
	return h.lab.ElasticStart(Command{Binary: "/bin/sh", Args: []string{"-c", script}, Dir: h.dir, Env: env})
}

// BootScript starts a script that ends in "exec etcd". Its process is the host's etcd.
func (h *Host) BootScript(script string) *Running {
	h.lab.t.Helper()
	run := h.Shell(script)
	h.etcd = run.Process
	return run
}
