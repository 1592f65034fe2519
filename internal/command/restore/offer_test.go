package restore

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestHostPlacesNoDataAfterALateChange(t *testing.T) {
	for want, change := range map[string]func(*lostGroup){
		"wrote a heartbeat": func(g *lostGroup) { g.writeHeartbeat(1) },
		"was withdrawn":     func(g *lostGroup) { must[string](t)(g.command.Withdraw(t.Context())) },
		"would not join":    func(g *lostGroup) { g.waiting.Host.Settings.Policy.Group = false },
		"would be a second one": func(g *lostGroup) {
			g.running = []joiner.Cluster{{ID: 1, From: "https://127.0.0.1:1", Named: true, Members: []joiner.Member{{ID: 1, Name: "n1"}}}}
		},
	} {
		g := newLostGroup(t)
		g.request()
		change(g)
		g.wantError(g.commit(), want)
	}
}

// wantHostToDecrypt lets the host execute the request up to the download, which then fails.
func (g *lostGroup) wantHostToDecrypt() {
	g.Helper()
	g.waiting.Prepare = func(ctx context.Context, s snapfile.Source) (Restore, *host.Host, func(), error) {
		if !g.isStopped {
			g.Error("etcd's unit was not stopped")
		}
		_, err := age.DecryptHeader(must[[]byte](g.T)(s.Header(ctx)), s.Identities...)
		g.check(err)
		return Restore{}, nil, nil, errors.New("the disk is full")
	}
	g.wantError(g.stepHost(remoterestore.HostRestore), "the disk is full")
}

func TestHostRecordsAFailureAndMakesANewOffer(t *testing.T) {
	g := newLostGroup(t)
	g.request()
	g.wantHostToDecrypt()
	g.check(g.stepHost(remoterestore.HostFail))
	failed := g.record()
	if failed.State != remoterestore.Failed || failed.Reason != "the disk is full" || failed.Snapshot.Key != nil {
		t.Errorf("got %+v", failed)
	}
	g.request()
	if g.record().Nonce == failed.Nonce {
		t.Error("the host has reused its offer")
	}
}

func TestHostWithDataResumesEtcdAndExits(t *testing.T) {
	g := newLostGroup(t)
	dir := filepath.Join(g.waiting.Host.Settings.Policy.DataDir, "member/snap")
	g.check(os.MkdirAll(dir, 0o700))
	g.check(os.WriteFile(filepath.Join(dir, "db"), nil, 0o600))
	g.isStopped = true
	g.waiting.Run(t.Context())
	if text := g.mailbox.Describe(t.Context()); g.isStopped || text != "" {
		t.Errorf("the unit is stopped: %t; status says %q", g.isStopped, text)
	}
}

func TestManyNotesDoNotDisplaceAWarning(t *testing.T) {
	log := logrus.New()
	log.SetOutput(io.Discard)
	notes := recordNotes(log, func() {
		log.WithField("step", "wait").Info("waiting")
		for range 2000 {
			log.Info(strings.Repeat("\x00", 100))
		}
		log.Warn("auth is off")
	})
	last := notes[len(notes)-2:]
	if notes[0].Text == "waiting" || !strings.Contains(last[0].Text, "journal") || last[1] != (remoterestore.Note{Text: "auth is off", IsWarning: true}) {
		t.Errorf("the notes begin with %v, and end with %v", notes[0], last)
	}
	if len(log.Hooks) > 0 {
		t.Error("the log is still being recorded")
	}
}
