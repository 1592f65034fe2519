package etcdapi

import (
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/sttts/elastic-etcd/joiner"
)

// etcd 3.4 and 3.5 deny a hash, a defragmentation and a snapshot with the differently worded errors of
// their auth store.
func TestDenialsOfTheAuthStore(t *testing.T) {
	allowed := func() error { return nil }
	for _, text := range []string{"auth: user not found", "auth: revision in header is old", "auth: permission denied"} {
		g := &guard{named: status.Error(codes.Unknown, text)}
		if err := call(t.Context(), newAuthConn(g, Credentials{User: "root", Password: rootPassword}, allowed)); err != nil || g.count() != 1 {
			t.Errorf("%s: %v after %d logins", text, err, g.count())
		}
	}
	g := &guard{named: status.Error(codes.Unknown, "auth: user not found")}
	if err := call(t.Context(), newAuthConn(g, Credentials{}, allowed)); denialReason(err) != joiner.AuthRequired {
		t.Errorf("without a user: %v", err)
	}
}
