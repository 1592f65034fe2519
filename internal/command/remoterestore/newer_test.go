package remoterestore

import (
	"slices"
	"testing"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/ops/restore"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/testenv/fakering"
)

const laterNode = "/service/pg/members/db2"

// newGroupWithALaterNode lets the command restore the revision before that node has joined Patroni.
func newGroupWithALaterNode(t *testing.T) *lostGroup {
	g := newLostGroup(t)
	store := backup.BucketOfToken(g.s3.Store(t, "other"))
	ring := fakering.New(t, backup.Destination{Store: store, Keys: g.command.Keys, Recipients: []age.Recipient{g.key.Recipient()}})
	ring.Tick("/service/pg/initialize=7000000000000000001", `/service/pg/config={"ttl":30}`)
	ring.Tick(laterNode + `={"api_url":"http://db2:8008/patroni"}`)

	g.command.TempDir = t.TempDir()
	g.command.Query.At.Revision = 3
	g.check(g.command.SetArgument(g.s3.Location("other").String()))
	return g
}

func TestHostLearnsOfANodeThatJoinedAfterTheMoment(t *testing.T) {
	g := newGroupWithALaterNode(t)
	g.request()

	snap := g.record().Snapshot
	newer := must[restore.Newer](t)(g.mailbox.downloadNewer(t.Context(), snap.Newer, g.waiting.identity))
	if !slices.Contains(newer.Patroni.Existed, laterNode) {
		t.Errorf("the host gets the keys %q, want %s", newer.Patroni.Existed, laterNode)
	}

	g.check(g.mailbox.Snapshots().Put(t.Context(), snap.Newer.Name, []byte("forged")))
	_, err := g.mailbox.downloadNewer(t.Context(), snap.Newer, g.waiting.identity)
	g.wantError(err, "does not match the request")

	g.mailbox.discardRebuilt(t.Context(), snap)
	g.wantUploads(0)
}
