package tokens

import (
	"errors"
	"fmt"
	"os"
)

// secretFile is a newly created file of mode 0600 for the admin secret of a token.
type secretFile struct{ *os.File }

// newSecretFile creates the file, which must not exist. It is called before the token is created,
// so that a bad path leaves no token behind whose secret is lost.
func newSecretFile(path string) (secretFile, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	return secretFile{f}, err
}

// write writes the secret and closes the file. It removes the file if that fails.
func (f secretFile) write(secret string) error {
	_, err := fmt.Fprintln(f, secret)
	if err = errors.Join(err, f.Sync()); err == nil {
		err = f.Close()
	}
	if err != nil {
		f.discard()
	}
	return err
}

// discard closes and removes the file.
func (f secretFile) discard() {
	f.Close()
	_ = os.Remove(f.Name())
}
