// Package secret implements the secret that all hosts of a cluster share, and the certificate authority (CA) that is
// derived from it. Every host derives the same CA and signs its own certificates, so no signing service is needed.
// Package membercerts stores and renews those certificates.
//
// The text form of a secret and the derivation are stable formats, specified in docs/internals/trust.md.
package secret

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"slices"
	"strings"
)

const (
	family      = "elastic-etcd-"
	prefix      = family + "1-"
	keySize     = 32
	checksumLen = 3 // bytes; with this length, the base32 text needs no padding
)

// encoding uses neither capital letters nor digits that look like letters.
var encoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// Secret is 256 random bits. They are held by a closure, so that neither a log nor JSON can reveal them.
type Secret struct{ key func() []byte }

// New returns a new secret.
func New() Secret {
	key := make([]byte, keySize)
	rand.Read(key)
	return of(key)
}

func of(key []byte) Secret { return Secret{func() []byte { return key }} }

// Reveal returns the line that a secret file holds.
func (s Secret) Reveal() string {
	return prefix + encoding.EncodeToString(slices.Concat(s.key(), checksum(s.key())))
}

func checksum(key []byte) []byte {
	sum := sha256.Sum256(slices.Concat([]byte(prefix), key))
	return sum[:checksumLen]
}

// LooksLikeSecret reports whether a text contains a secret, as it does if someone passes the secret instead of its file name.
func LooksLikeSecret(text string) bool {
	_, rest, found := strings.Cut(text, prefix)
	return found && len(rest) > keySize && !strings.ContainsAny(rest[:keySize], "/.-")
}

// Parse parses the text form of a secret. Its errors never quote the text.
func Parse(text string) (Secret, error) {
	text = strings.ToLower(text)
	encoded, known := strings.CutPrefix(text, prefix)
	want := encoding.EncodedLen(keySize + checksumLen)
	switch {
	case !known && laterFormat(text):
		return Secret{}, errors.New("the secret has a typing error in its prefix, or was created by a later version of elastic-etcd")
	case !known && len(text) > want && len(text) < want+2*len(prefix):
		return Secret{}, errors.New("the secret has a typing error: it must begin with " + prefix)
	case !known:
		return Secret{}, errors.New("this is not a secret, because it does not begin with " + prefix + ": create one with elastic-etcd secret new")
	case len(encoded) != want:
		return Secret{}, fmt.Errorf("the secret has a typing error or is truncated: it has %d characters instead of %d", len([]rune(text)), len(prefix)+want)
	}
	raw, err := encoding.DecodeString(encoded)
	if err != nil || len(raw) != keySize+checksumLen || !bytes.Equal(raw[keySize:], checksum(raw[:keySize])) {
		return Secret{}, errors.New("the secret has a typing error: its checksum does not match")
	}
	return of(raw[:keySize]), nil
}

func laterFormat(text string) bool {
	rest, is := strings.CutPrefix(text, family)
	return is && len(rest) > 1 && rest[0] >= '2' && rest[0] <= '9' && rest[1] == '-'
}
