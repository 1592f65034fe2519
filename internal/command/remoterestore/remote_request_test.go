package remoterestore

import (
	"context"
	"errors"
	"net/http"
	"testing"

	rules "github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/ui/output"
)

func TestNoRequestWithoutConsent(t *testing.T) {
	g := newLostGroup(t)
	g.check(g.stepHost(rules.HostOffer))
	g.command.Consent = func(context.Context, output.Result, string) error { return errors.New("the operator says no") }
	g.wantError(g.stepCommand(), "says no")
	wantState(t, g.command, "")
}

func TestSlowOperatorDoesNotOverwriteARequest(t *testing.T) {
	g := newLostGroup(t)
	g.check(g.stepHost(rules.HostOffer))
	g.command.Consent = func(ctx context.Context, _ output.Result, _ string) error {
		return g.mailbox.replace(ctx, g.record(), rules.Request{State: rules.Committed})
	}
	g.check(g.stepCommand())
	wantState(t, g.command, rules.Committed)
}

func TestSnapshotsInABucketOfTheirOwn(t *testing.T) {
	for how, tell := range map[string]func(g *lostGroup, url, name string){
		"the operator's flag": func(g *lostGroup, url, _ string) { g.command.SnapshotBucket = url },
		"the host's setting":  func(g *lostGroup, url, _ string) { g.waiting.SnapshotBucket = url },
		"both, and a name": func(g *lostGroup, url, name string) {
			g.command.SnapshotBucket, g.waiting.SnapshotBucket = url, url
			g.check(g.command.SetArgument(name))
		},
		"the directory's URL": func(g *lostGroup, url, _ string) { g.check(g.command.SetArgument(url)) },
		"the snapshot's URL": func(g *lostGroup, _, name string) {
			g.check(g.command.SetArgument(g.s3.Location("other/snapshots/" + name).String()))
		},
	} {
		t.Run(how, func(t *testing.T) {
			g := newLostGroup(t)
			latest := g.upload("other", 9)
			tell(g, g.s3.Location("other").String(), latest)
			g.request()
			if r := g.record(); r.Snapshot.Name != latest || g.command.wantsOther(r.Request) {
				t.Errorf("requested %s in %q, want %s", r.Snapshot.Name, r.Snapshot.Directory, latest)
			}
			g.wantHostToDecrypt()
		})
	}
}

func TestUnreadableBucketIsNotPassedOver(t *testing.T) {
	g, other := newLostGroup(t), fakes3.Start(t)
	other.SetFault(fakes3.Status(http.StatusForbidden, "AccessDenied"))
	g.waiting.SnapshotBucket = other.Location("other").String()
	g.check(g.stepHost(rules.HostOffer))
	g.wantError(g.stepCommand(), "pass its URL")
	g.check(g.command.SetArgument(g.mailbox.store.Location().String()))
	g.request()
}

func TestHostContactsOnlyItsOwnEndpoints(t *testing.T) {
	g := newLostGroup(t)
	g.s3 = fakes3.Start(t)
	g.upload("other", 9)
	g.command.SnapshotBucket = g.s3.Location("other").String()
	g.request()
	snap := g.record().Snapshot
	snap.Directory = g.s3.Location("other/snapshots").String()
	_, err := g.waiting.locate(t.Context(), snap)
	g.wantError(err, "give the hosts access")
	g.waiting.SnapshotBucket = g.command.SnapshotBucket
	g.wantHostToDecrypt()
}

func TestAsIsMakesItAnotherRestore(t *testing.T) {
	g := newLostGroup(t)
	plain := g.command
	g.command.AsIs = true
	g.request()
	if r := g.record().Request; !r.AsIs || g.command.wantsOther(r) || !plain.wantsOther(r) {
		t.Error("the request does not record --as-is")
	}
}
