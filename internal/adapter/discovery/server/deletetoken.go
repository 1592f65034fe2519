package server

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"net/http"
	"strings"
	"time"
)

// deleteToken deletes a token and all its registrations. It requires the admin secret of the token,
// or that of the operator.
func (s *Server) deleteToken(w http.ResponseWriter, r *http.Request, t target) error {
	dir, err := s.store.Load(r.Context(), t.token)
	if err != nil {
		return storeError(err, t, 0)
	}

	if status, why := s.authorizeDelete(r, dir); why != "" {
		w.Header().Set("WWW-Authenticate", "Bearer")
		http.Error(w, why, status)
		return nil
	}

	if err := s.limitRemovals(w, r, 1+len(dir.Entries)); err != nil {
		return err
	}

	if err := s.recordWrite(s.store.Delete(r.Context(), t.token)); err != nil {
		return storeError(err, t, 0)
	}

	gone := &node{Key: t.key(), Dir: true, CreatedIndex: dir.Created, ModifiedIndex: dir.Index}
	return s.writeEvent(w, r, http.StatusOK, dir.Index, event{Action: "delete", Node: gone})
}

// authorizeDelete returns the status code and the reason if the client is not allowed to delete the
// token. Otherwise why is empty.
func (s *Server) authorizeDelete(r *http.Request, dir Directory) (status int, why string) {
	sent, found := bearer(r)
	switch {
	case !found:
		return http.StatusUnauthorized, "deleting a token needs its admin secret as a bearer token (elastic-etcd discovery delete --secret-file=FILE URL)"
	case s.options.MayDelete != nil && s.options.MayDelete(sent), dir.Opens(sent):
		return 0, ""
	case len(dir.Secret) == 0:
		return http.StatusForbidden, "this token has no admin secret: only the operator of the service can delete it (--admin-token-file)"
	}
	return http.StatusForbidden, "this is not the admin secret of the token"
}

// limitRemovals limits the rate at which one address deletes registrations. If the Store is an
// etcd cluster, it keeps the history of deleted keys, so a client could otherwise fill it by
// registering and deleting repeatedly.
func (s *Server) limitRemovals(w http.ResponseWriter, r *http.Request, entries int) error {
	if s.removals.take(r.RemoteAddr, time.Now(), entries) {
		return nil
	}
	w.Header().Set("Retry-After", "10")
	return unavailable("too many removals from this address")
}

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

func bearer(r *http.Request) (string, bool) {
	scheme, sent, found := strings.Cut(r.Header.Get("Authorization"), " ")
	return sent, found && strings.EqualFold(scheme, "Bearer")
}
