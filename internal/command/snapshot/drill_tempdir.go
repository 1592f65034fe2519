package snapshot

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/util/flock"
)

const (
	dirPrefix = "elastic-etcd-drill-"
	// markerFile is created once the directory is locked. It tells an abandoned directory from a new one, and from one that
	// someone else gave a similar name.
	markerFile = "delete-unless-locked"
)

// tempDir is a private directory that holds decrypted data, so it must not outlive the drill. If this process is killed, a
// helper process deletes it. If that is killed too, or the power fails, the next drill does.
type tempDir struct {
	path   string
	locked *os.File // the directory itself
	helper *exec.Cmd
	alive  io.Closer // the helper's standard input
}

func newTempDir(parent string) (_ *tempDir, err error) {
	if parent, err = filepath.Abs(parent); err != nil {
		return nil, err
	}
	removeAbandoned(parent)
	d := &tempDir{}
	if d.path, err = os.MkdirTemp(parent, dirPrefix); err != nil {
		return nil, err
	}
	d.startHelper()
	if d.locked, err = lockDir(d.path); err == nil {
		err = os.WriteFile(filepath.Join(d.path, markerFile), nil, 0o600)
	}
	if err != nil {
		d.remove()
		return nil, err
	}
	return d, nil
}

// helperScript waits for the end of its input. It tries twice, because etcdutl or etcd may still be creating a file.
const helperScript = `trap '' HUP INT TERM; read -r _; rm -rf -- "$1" || { sleep 1; rm -rf -- "$1"; }`

// startHelper ignores errors, so that a drill also works in a container that has no shell.
func (d *tempDir) startHelper() {
	cmd := exec.Command("/bin/sh", "-c", helperScript, "sh", d.path)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = "/", []string{"PATH=/usr/bin:/bin"}, &syscall.SysProcAttr{Setsid: true}
	alive, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		d.helper, d.alive = cmd, alive
	}
}

func (d *tempDir) remove() {
	_ = os.RemoveAll(d.path) // the helper and the next drill try again
	if d.helper != nil {
		d.alive.Close()
		_ = d.helper.Wait()
	}
	d.locked.Close()
}

// lockDir opens and locks a directory. The kernel releases the lock when this process exits.
func lockDir(path string) (*os.File, error) {
	return flock.Open(path, os.O_RDONLY|syscall.O_DIRECTORY, flock.NoWait)
}

// removeAbandoned deletes the directories of this user's drills that are no longer running.
func removeAbandoned(parent string) {
	entries, _ := os.ReadDir(parent)
	for _, entry := range entries {
		path := filepath.Join(parent, entry.Name())
		if !dirName.MatchString(entry.Name()) || !isOwn(path) || !isOwn(filepath.Join(path, markerFile)) {
			continue
		}
		if dir, err := lockDir(path); err == nil {
			_ = os.RemoveAll(path)
			dir.Close()
		}
	}
}

var dirName = regexp.MustCompile(`^` + dirPrefix + `\d+$`)

func isOwn(path string) bool {
	var s syscall.Stat_t
	return syscall.Lstat(path, &s) == nil && int(s.Uid) == os.Geteuid()
}
