package frequent

import (
	"errors"
	"testing"

	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

func TestUnconfirmedWriteIsNoTakeover(t *testing.T) {
	server := fakes3.Start(t)
	s := backup.BucketOfToken(server.Store(t, "token"))
	read := func() *ringIndex { return must(readIndex(t.Context(), s, "0123456789abcdef")) }
	for _, want := range []error{nil, bucket.ErrConflict} {
		index := read()
		server.SetFault(fakes3.LoseReply)
		if err := index.write(t.Context()); err == nil {
			t.Fatal("a write without a reply has succeeded")
		}
		server.SetFault(nil)
		if want != nil {
			other := read()
			other.Claim.Member = 2
			if err := other.write(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if err := index.write(t.Context()); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}
