package snapfile

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"slices"
)

// defect marks an error of the snapshot itself, as opposed to one of the network, the permissions or the temporary directory.
type defect struct{ error }

func (d defect) Unwrap() error { return d.error }

// IsDamage reports whether an error of a Source means that the snapshot is damaged, overwritten or gone.
func IsDamage(err error) bool {
	_, isDefect := errors.AsType[defect](err)
	lacksKey := slices.ContainsFunc([]error{errNoIdentity, errWrongIdentity, errPassphrase}, func(e error) bool { return errors.Is(err, e) })
	return isDefect && !lacksKey
}

// compareFile runs before the decryption, in which a damaged header looks like a wrong identity.
func (in *input) compareFile() error {
	if in.SHA256 == "" {
		return nil
	}
	hash := sha256.New()
	if _, err := io.Copy(hash, readerOfAll(in.content)); err != nil {
		return in.refuse(unreadable(err))
	}
	if hex.EncodeToString(hash.Sum(nil)) != in.SHA256 {
		return in.refuse(errors.New("does not match its manifest: it was damaged or overwritten"))
	}
	return nil
}
