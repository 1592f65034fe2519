package server

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"net/http"
	"strings"
)

// secretBytes is the length of a token's admin secret.
const secretBytes = 32

// newSecret returns a new admin secret, and the hash of it that is stored. The hash needs no salt,
// because 256 random bits cannot be guessed.
func newSecret() (secret string, hash []byte) {
	b := make([]byte, secretBytes)
	rand.Read(b) // never fails: crypto/rand crashes the process instead
	secret = hex.EncodeToString(b)
	return secret, hashSecret(secret)
}

func hashSecret(secret string) []byte {
	sum := sha256.Sum256([]byte(secret))
	return sum[:]
}

// Opens reports whether secret is the token's admin secret. A token that an older version created
// has none.
func (d Directory) Opens(secret string) bool {
	return len(d.Secret) == sha256.Size && subtle.ConstantTimeCompare(d.Secret, hashSecret(secret)) == 1
}

// bearer returns the bearer token of a request.
func bearer(r *http.Request) (string, bool) {
	scheme, sent, found := strings.Cut(r.Header.Get("Authorization"), " ")
	return sent, found && strings.EqualFold(scheme, "Bearer")
}
