package restore

import (
	"bytes"
	"fmt"
	"io"

	"filippo.io/age"
)

// wrapFileKey encrypts the key of one snapshot to the recipient of an offer.
func wrapFileKey(fileKey []byte, recipient string) ([]byte, error) {
	to, err := age.ParseHybridRecipient(recipient)
	if err != nil {
		return nil, fmt.Errorf("the offer has no valid public key: %w", err)
	}
	wrapped, err := age.EncryptReader(bytes.NewReader(fileKey), to)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(wrapped)
}

// unwrapFileKey returns an identity that decrypts the snapshot of a request, and no other.
func unwrapFileKey(wrapped []byte, own age.Identity) (age.Identity, error) {
	plain, err := age.Decrypt(bytes.NewReader(wrapped), own)
	if err != nil {
		return nil, fmt.Errorf("decrypt the key in the request: %w", err)
	}
	fileKey, err := io.ReadAll(plain)
	return age.NewInjectedFileKeyIdentity(fileKey), err
}
