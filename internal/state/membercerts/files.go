package membercerts

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/account"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/flock"
)

// Certificate returns the first certificate in a file, nil if there is none.
func (d Dir) Certificate(file string) *x509.Certificate {
	if all := d.certificates(file); len(all) > 0 {
		return all[0]
	}
	return nil
}

func (d Dir) certificates(file string) (all []*x509.Certificate) {
	if d == "" {
		return nil
	}
	text, _ := boundedfile.Read(d.Path(file)) // a file that cannot be read is rewritten
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			all = append(all, cert)
		}
	}
	return all
}

func (d Dir) has(file string, content []byte) bool {
	text, err := boundedfile.Read(d.Path(file))
	return err == nil && bytes.Equal(text, content)
}

func (d Dir) key(file string) *ecdsa.PrivateKey {
	text, _ := boundedfile.Read(d.Path(file))
	return parseKey(text)
}

func parseKey(text []byte) *ecdsa.PrivateKey {
	block, _ := pem.Decode(text)
	if block == nil {
		return nil
	}
	parsed, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
	key, _ := parsed.(*ecdsa.PrivateKey)
	return key
}

// openDir is a locked Dir that only the user of this process can change. Its parent may belong to etcd's user, who must
// not be able to substitute a key and have it signed as the admin's. All access therefore goes through the handle that was
// checked.
type openDir struct {
	root *os.Root
	lock *os.File
}

func (d Dir) open() (openDir, error) {
	path := filepath.Clean(string(d))
	if err := statedir.MakeCertsDir(path); err != nil {
		return openDir{}, err
	}

	lock, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return openDir{}, fmt.Errorf("the certificates must be in a real directory, not a symbolic link: %w", err)
	}

	root, err := os.OpenRoot(path)
	if err != nil {
		lock.Close()
		return openDir{}, err
	}

	dir := openDir{root, lock}
	if err = dir.check(); err == nil {
		err = flock.Lock(lock, flock.Forever) // the timer may run during a start
	}

	if err != nil {
		dir.close()
	}

	return dir, err
}

func (d openDir) check() error {
	info, err := d.lock.Stat()
	if err != nil {
		return err
	}

	same, err := d.root.Stat(".")
	if err != nil {
		return err
	}

	owner := int(info.Sys().(*syscall.Stat_t).Uid)
	othersCanChange := owner != os.Geteuid() || info.Mode()&0o022 != 0
	if othersCanChange || !os.SameFile(info, same) {
		return fmt.Errorf("%s contains the key of etcd's admin user, so it must be owned by and writable only for user %d, "+
			"but it belongs to user %d with mode %04o: run this command as that user, or move the directory away",
			d.root.Name(), os.Geteuid(), owner, info.Mode().Perm())
	}

	return nil
}

func (d openDir) close() {
	d.root.Close()
	d.lock.Close()
}

// ensureKey returns the key in a file, and creates one if there is none. Only its owner can read the file.
func (d openDir) ensureKey(file string, owner *account.Account) (key *ecdsa.PrivateKey, err error) {
	text, _ := d.root.ReadFile(file)
	key = parseKey(text)
	if key == nil {
		if key, err = secret.NewKey(); err == nil {
			text, err = secret.KeyPEM(key)
		}
		if err == nil {
			err = d.write(file, text, 0o400)
		}
	}

	if err != nil || owner == nil || os.Geteuid() != 0 {
		return key, err
	}

	if info, err := d.root.Stat(file); err == nil && int(info.Sys().(*syscall.Stat_t).Uid) == owner.UID {
		return key, nil
	}

	return key, d.root.Lchown(file, owner.UID, owner.GID)
}

// write replaces a file atomically.
func (d openDir) write(file string, content []byte, mode fs.FileMode) error {
	temporary := "." + file + ".tmp"
	_ = d.root.Remove(temporary) // left by a run that was killed
	err := atomicfile.ReplaceIn(d.root, file, temporary, content, func(f *os.File) error { return f.Chmod(mode) })
	if err != nil {
		return fmt.Errorf("write %s: %w", filepath.Join(d.root.Name(), file), err)
	}

	return nil
}
