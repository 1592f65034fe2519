package recovery

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// TestGroupAfterDisasters gives every host the same flags throughout. New hosts join the restored successor of the
// token's cluster, then the successor of that, and then a recovery of it. They do not join a trial restore (one made
// with --unrelated), and they wait while an earlier successor still answers.
func TestGroupAfterDisasters(t *testing.T) {
	g := newLostGroup(t)
	hosts := g.Lab.Hosts(5, "3.6")
	initial, first, waiting, second, late := hosts[0], hosts[1], hosts[2], hosts[3], hosts[4]
	g.BootAll(scenario.BootstrapReasons, "flags", hosts[:1])
	g.WaitVoters(1)
	g.WantOutput(initial, 0, "client add app --prefix=/app/ --out="+filepath.Join(t.TempDir(), "app")) // auth is on from here
	snapshot := g.save(initial)
	initial.Kill()
	initial.Wipe()

	run := g.StartElastic(waiting, "-o=flags")
	g.AwaitReason(run, "unreachable")
	g.restore(first, snapshot, "which is the successor of the cluster of", "")
	g.joins(waiting, run, 2)
	successor := strings.Fields(g.WaitVoters(2))[1]
	g.WantOutput(first, 0, "discovery show", "cluster "+successor)
	withoutGroup := []string{"--secret-file=" + g.SecretFile, "--discovery=" + g.Token}
	if r := g.Lab.Elastic(append(withoutGroup, "status")...); r.Code != 3 || !strings.Contains(r.Stdout, successor) {
		t.Errorf("status from outside, without --group: %s", r)
	}

	snapshot = g.save(first) // it contains the successor record of the first restore
	first.Kill()
	waiting.Kill()
	g.restore(initial, snapshot, "because --unrelated is given", "--unrelated="+successor) // at a registered address
	g.WantWait(g.StartElastic(late, "-o=flags"), "cluster-foreign")
	initial.Kill()

	g.restore(second, snapshot, "which is the successor of the cluster of", "")
	g.WaitVoters(1)
	g.Want(g.StartElastic(waiting, "-o=flags").Wait(), 78, "recovered-without-us")
	first.Launch(nil, g.started[first]...) // as if it reached no restored member
	g.Lab.WaitFor("the old member to listen", g.listens(first))
	run = g.StartElastic(late, "-o=flags")
	g.AwaitReason(run, "clusters-ambiguous")
	first.Kill()
	g.joins(late, run, 2)

	late.Kill()
	second.Kill()
	g.recoverOn(second, late)
	g.joins(late, g.StartElastic(late, "-o=flags"), 2) // with its old data
	waiting.Wipe()
	g.joins(waiting, g.StartElastic(waiting, "-o=flags"), 3)
	g.WantOutput(waiting, 0, "client list", "app") // the data of the first cluster
	g.wantRecordSignedAgain(second)
}

// lostGroup is a group of hosts without systemd.
type lostGroup struct {
	*scenario.SecretGroup
	started map[*cluster.Host][]string // the flags of each restored etcd
}

func newLostGroup(t *testing.T) *lostGroup {
	l := scenario.NewSecretGroup(scenario.New(t, 1), nil)
	l.SharedFlags = []string{"--secret-file=" + l.SecretFile, "--discovery=" + l.Token, "--group", "-dead-after=3s", "-timeout=90s"}
	return &lostGroup{l, map[*cluster.Host][]string{}}
}

func (g *lostGroup) save(h *cluster.Host) (dir string) {
	g.Helper()
	dir = g.TempDir()
	g.WantOutput(h, 0, "snapshot save --dir="+dir)
	return dir
}

// restore restores the snapshot on a host, and starts its etcd.
func (g *lostGroup) restore(h *cluster.Host, snapshot, says, flags string) {
	g.Helper()
	util, err := etcds.Etcdutl()
	if err != nil {
		g.Fatal(err)
	}
	g.WantOutput(h, 0, "restore --etcdutl="+util+" "+flags+" "+snapshot, says)
	g.started[h] = strings.Fields(g.WantOutput(h, 0, "-o=flags "+flags))
	h.Launch(nil, g.started[h]...)
}

func (g *lostGroup) joins(h *cluster.Host, run *cluster.Running, voters int) {
	g.Helper()
	r := run.Wait()
	g.Want(r, 0, "join-listed")
	h.Launch(nil, strings.Fields(r.Stdout)...)
	g.WantExit(g.StartElastic(h, "promote").Wait(), 0, "promote-done")
	g.WaitVoters(voters)
}

func (g *lostGroup) listens(h *cluster.Host) func(context.Context) error {
	return func(context.Context) error {
		conn, err := g.Handshake(h, "2380", secret.Member())
		if err == nil {
			conn.Close()
		}
		return err
	}
}

func (g *lostGroup) recoverOn(survivor, lost *cluster.Host) {
	g.Helper()
	collected, file := filepath.Join(g.TempDir(), "survivor.json"), filepath.Join(g.TempDir(), "plan.json")
	g.WantOutput(survivor, 0, "recover collect --out="+collected)
	if r := g.Lab.Elastic("recover", "plan", "--lost="+lost.Addr, "--out="+file, collected); !strings.Contains(r.Stdout, "1. Suspend the group's replacements") {
		g.Fatalf("recover plan: %s", r)
	}

	var plan struct{ ID string }
	if text, _ := os.ReadFile(file); json.Unmarshal(text, &plan) != nil {
		g.Fatalf("the plan is %q", text)
	}

	apply := g.StartElastic(survivor, "recover", "apply", file, "--confirm="+plan.ID)
	g.Lab.WaitFor("recover apply to wait for etcd", scenario.Logged(apply, "waiting for etcd"))
	survivor.Launch(nil, strings.Fields(g.WantOutput(survivor, 0, "-o=flags"))...)
	if r := apply.Wait(); r.Code != 0 || !strings.Contains(r.Stderr, "resume the group's replacements") {
		g.Fatalf("recover apply: %s", r)
	}
}

// wantRecordSignedAgain begins a secret rotation, and checks that maintain signs the successor record with the new
// secret exactly once.
func (g *lostGroup) wantRecordSignedAgain(h *cluster.Host) {
	g.Helper()
	both := g.CAs()[0].Secret().Reveal() + "\n" + secret.New().Reveal() + "\n"
	if err := os.WriteFile(g.SecretFile, []byte(both), 0o600); err != nil {
		g.Fatal(err)
	}
	for _, want := range []bool{true, false} {
		if r := g.StartElastic(h, "maintain").Wait(); strings.Contains(r.Stdout+r.Stderr, "sign the record of the restore") != want {
			g.Fatalf("want a new signature: %t; maintain: %s", want, r)
		}
	}
	g.WaitVoters(3)
}
