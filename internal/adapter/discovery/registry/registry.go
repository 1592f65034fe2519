// Package registry defines the key layout and the format of discovery tokens. It is shared by the
// client (package discovery) and the service (package server).
package registry

import (
	"crypto/rand"
	"encoding/hex"
)

const (
	// Dir is the directory that contains the tokens, both in etcd 3
	// (server/etcdserver/api/v3discovery/discovery.go) and in the v2 key space of
	// discovery.etcd.io.
	Dir = "/_etcd/registry"

	// Size is the key, relative to a token, that stores the number of initial members.
	Size = "_config/size"

	// SecretHeader is the HTTP response header in which the service returns the admin secret of a
	// new token. The secret is needed to delete the token.
	SecretHeader = "Elastic-Etcd-Admin-Secret"

	// TokenLen is the length of elastic-etcd's tokens: 128 bits in hex. Other services
	// use other lengths.
	TokenLen = 32
)

// NewToken returns a random token that cannot be guessed.
func NewToken() string {
	b := make([]byte, TokenLen/2)
	rand.Read(b) // never fails: crypto/rand crashes the process instead
	return hex.EncodeToString(b)
}
