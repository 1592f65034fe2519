package tokens

import (
	"errors"
	"fmt"
	"os"
)

// secretFile is a new file of mode 0600.
type secretFile struct{ *os.File }

// newSecretFile creates the file before the token exists. If it cannot, no token is
// left behind without its secret.
func newSecretFile(path string) (secretFile, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	return secretFile{f}, err
}

// keep writes the secret, and removes the file if that fails.
func (f secretFile) keep(secret string) error {
	_, err := fmt.Fprintln(f, secret)
	if err = errors.Join(err, f.Sync()); err == nil {
		err = f.Close()
	}
	if err != nil {
		f.drop()
	}
	return err
}

// drop removes the file.
func (f secretFile) drop() {
	f.Close()
	_ = os.Remove(f.Name())
}
