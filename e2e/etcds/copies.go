package etcds

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

// copies is the directory of UseCopies. The mutex is held while a version is copied.
var copies struct {
	sync.Mutex
	dir string
}

// UseCopies makes Binary and Etcdutl return copies in a temporary directory if root cannot use the programs in the cache.
// That is the case with sudo in a user's home: elastic-etcd refuses to run a program as root that the user could replace,
// and an etcd that runs as nobody cannot enter the home. The caller must call remove before it exits.
func UseCopies() (remove func(), err error) {
	cache, err := CacheDir()
	if err != nil || os.Geteuid() != 0 || isSystemWide(cache) {
		return func() {}, err
	}
	dir, err := os.MkdirTemp("", "elastic-etcd-programs-")
	if err != nil {
		return func() {}, fmt.Errorf("create a directory for copies of etcd: %w", err)
	}
	copies.dir = dir
	return func() { os.RemoveAll(dir) }, os.Chmod(dir, 0o755)
}

// isSystemWide reports whether only root can change a directory, and everyone can enter it.
func isSystemWide(dir string) bool {
	for above := dir; above != "/"; above = filepath.Dir(above) {
		if info, err := os.Stat(above); err != nil || info.Mode()&0o001 == 0 {
			return false
		}
	}
	return boundedfile.OnlyRoot("/", dir) == nil
}

// usable returns the path of a program in the cache, or that of its copy. It copies all programs of that version, because
// some tests look for etcdutl beside etcd.
func usable(program string) (string, error) {
	copies.Lock()
	defer copies.Unlock()
	if copies.dir == "" {
		return program, nil
	}

	from := filepath.Dir(program)
	to := filepath.Join(copies.dir, filepath.Base(from))
	path := filepath.Join(to, filepath.Base(program))
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}

	// If this process wrote the files, a child forked meanwhile would keep them open, and they would fail with ETXTBSY.
	if out, err := exec.Command("sh", "-c", `install -D -m 0755 -t "$1" "$0"/*`, from, to).CombinedOutput(); err != nil {
		return "", fmt.Errorf("copy %s: %w: %s", from, err, out)
	}

	return path, nil
}
