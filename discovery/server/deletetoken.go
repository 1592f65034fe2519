package server

import (
	"net/http"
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
