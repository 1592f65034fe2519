package remoterestore

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	rules "github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestHostPlacesNoDataAfterALateChange(t *testing.T) {
	for want, change := range map[string]func(*lostGroup){
		"wrote a heartbeat": func(g *lostGroup) { g.writeHeartbeat(1) },
		"was withdrawn":     func(g *lostGroup) { must[string](t)(g.command.Withdraw(t.Context())) },
		"would not join":    func(g *lostGroup) { g.waiting.Host.Options().Parts.Settings.Policy.Group = false },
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

// wantHostToDecrypt lets the host execute the request up to the check of the decrypted file, which is no database.
func (g *lostGroup) wantHostToDecrypt() {
	g.Helper()
	g.waiting.TempDir = g.TempDir()
	g.waiting.Options.Etcdutl = filepath.Join(g.TempDir(), "etcdutl")
	g.check(os.WriteFile(g.waiting.Options.Etcdutl, []byte("#!/bin/sh\necho etcdutl version: 3.7 --bump-revision --mark-compacted\n"), 0o700))
	g.wantError(g.stepHost(rules.HostRestore), "is not a complete snapshot")
	if !g.isStopped {
		g.Error("etcd's unit was not stopped")
	}
}

func TestHostRecordsAFailureAndMakesANewOffer(t *testing.T) {
	g := newLostGroup(t)
	g.request()
	g.wantHostToDecrypt()
	g.check(g.stepHost(rules.HostFail))
	failed := g.record()
	if failed.State != rules.Failed || !strings.Contains(failed.Reason, "is not a complete snapshot") || failed.Snapshot.Key != nil {
		t.Errorf("got %+v", failed)
	}
	g.request()
	if g.record().Nonce == failed.Nonce {
		t.Error("the host has reused its offer")
	}
}

func TestHostWithDataResumesEtcdAndExits(t *testing.T) {
	g := newLostGroup(t)
	dir := filepath.Join(g.waiting.Host.Settings().Policy.DataDir, "member/snap")
	g.check(os.MkdirAll(dir, 0o700))
	g.check(os.WriteFile(filepath.Join(dir, "db"), nil, 0o600))
	g.isStopped = true
	g.waiting.Run(t.Context())
	if text := g.mailbox.Describe(t.Context()); g.isStopped || text != "" {
		t.Errorf("the unit is stopped: %t; status says %q", g.isStopped, text)
	}
}

func TestManyNotesDoNotDisplaceAWarning(t *testing.T) {
	journal, lines := test.NewNullLogger()
	recorder := newNoteRecorder(journal)
	log := recorder.log
	log.WithField("step", "wait").Info("waiting")
	for range 2000 {
		log.Info(strings.Repeat("\x00", 100))
	}

	log.Warn("auth is off")
	notes := recorder.recorded()
	last := notes[len(notes)-2:]
	if notes[0].Text == "waiting" || !strings.Contains(last[0].Text, "journal") || last[1] != (rules.Note{Text: "auth is off", IsWarning: true}) {
		t.Errorf("the notes begin with %v, and end with %v", notes[0], last)
	}

	if len(lines.Entries) != 2002 {
		t.Errorf("the journal has %d lines", len(lines.Entries))
	}
}
