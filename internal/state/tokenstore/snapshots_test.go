package tokenstore

import (
	"net/http"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

func TestTokenHasNoFreeSlotUnlessItIsKnownToHaveNoSnapshots(t *testing.T) {
	s3 := fakes3.Start(t)
	store := newToken(t, s3)
	s3.SetFault(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		if r.URL.Query().Has("list-type") {
			fakes3.Status(http.StatusForbidden, "AccessDenied")(w, r, server)
			return
		}
		server.ServeHTTP(w, r)
	})

	if d := open(t, store).Look(t.Context()); d.Error == "" {
		t.Errorf("without a listing: %+v", d)
	}

	s3.SetFault(nil)
	if err := store.Put(t.Context(), "snapshots/etcd.db.age", []byte("x")); err != nil {
		t.Fatal(err)
	}

	if d := open(t, store).Look(t.Context()); d.Error == "" {
		t.Errorf("with a snapshot that has no manifest: %+v", d)
	}
}

func TestReplicaOfATokenLeadsToItsCluster(t *testing.T) {
	const name = "etcd/3-0123456789abcdef0123456789abcdef"
	replica := fakes3.Start(t).Store(t, name)
	marker := buckettoken.Marker{Format: 1, Token: "s3://lost/" + name, Origin: 7, Cluster: 7}
	if err := replica.Put(t.Context(), buckettoken.MarkerObject, marker.Encode(nil)); err != nil {
		t.Fatal(err)
	}

	state, err := open(t, replica).Read(t.Context())
	if err != nil || !state.Discovery().LeadsTo(7) {
		t.Errorf("got %+v, %v", state, err)
	}

	if h := state.Heartbeat; !h.Alive() || !h.IsReplica || h.Verified {
		t.Errorf("got the heartbeat %+v", h)
	}
}
