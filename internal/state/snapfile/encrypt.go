package snapfile

import (
	"io"
	"slices"

	"filippo.io/age"
)

// encrypt returns a writer that encrypts into w, and an identity that can decrypt only this file. The identity lets a host
// without a secret key verify the exact file that it stores, without writing any plaintext to disk.
func encrypt(w io.Writer, to []age.Recipient) (io.WriteCloser, age.Identity, error) {
	first := &fileKeyRecorder{Recipient: to[0]}
	plain, err := age.Encrypt(w, append([]age.Recipient{first}, to[1:]...)...)
	return plain, age.NewInjectedFileKeyIdentity(first.fileKey), err
}

// fileKeyRecorder is a recipient that remembers the key of the file.
type fileKeyRecorder struct {
	age.Recipient
	fileKey []byte
}

// WrapWithLabels implements age.RecipientWithLabels, which age prefers to Wrap.
func (k *fileKeyRecorder) WrapWithLabels(fileKey []byte) ([]*age.Stanza, []string, error) {
	k.fileKey = slices.Clone(fileKey)
	if labelled, ok := k.Recipient.(age.RecipientWithLabels); ok {
		return labelled.WrapWithLabels(fileKey)
	}
	stanzas, err := k.Wrap(fileKey)
	return stanzas, nil, err
}
