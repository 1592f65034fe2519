package security

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// TestRotationByReplacement rotates the secret of a group as status advises, by changing the user data and replacing
// hosts, while an application writes. In between, hosts are launched from the user data of another step.
func TestRotationByReplacement(t *testing.T) {
	s, _ := scenario.NewWithBucket(t, 3)
	rotateByReplacement(t, s)
}

func rotateByReplacement(t *testing.T, s *scenario.Scenario) {
	g := &rotatingGroup{LaunchedGroup: scenario.NewLaunchedGroup(s), version: etcds.Some(t.Name(), etcds.Since("3.5")...)[0]}
	old, next := g.UserData[0], g.NewSecret()
	oldFirst, newFirst := secret.CAs{old, next}, secret.CAs{next, old}
	g.Launch(g.Lab.Hosts(3, g.version)...)
	g.installClient("add", "--prefix=/app/")
	g.keepWriting()
	if r := g.Operator("resize", "6"); r.Code != 0 {
		t.Fatal(r)
	}

	g.OwnCopy, g.UserData = oldFirst, oldFirst
	g.wantAdvice("first "+old.ID+", then "+next.ID, g.Members)
	g.replace(3)
	g.wantKeptOut(secret.CAs{next}, "unreachable", old)
	g.OwnCopy = secret.CAs{next}
	if r := g.Operator("status"); !strings.Contains(r.Stdout, "add the secret "+old.ID) {
		t.Errorf("status with only the new secret: %s", r)
	}

	g.OwnCopy = oldFirst

	g.wantAdvice("first "+next.ID+", then "+old.ID, g.Members)
	g.installClient("renew")
	g.UserData = newFirst
	g.replace(1)
	g.wantAdvice("first "+next.ID+", then "+old.ID, g.Members[:2])
	g.wantKeptOut(secret.CAs{old}, "peer-certificate", next)
	g.replace(2)
	g.UserData = oldFirst
	g.replace(1)

	g.wantAdvice("one line: "+next.ID, g.Members)
	g.installClient("renew")
	g.UserData = secret.CAs{next}
	g.replace(3)
	g.UserData = oldFirst
	g.replace(1)

	r := g.Operator("status")
	finished := r.Code == 0 && !strings.Contains(r.Stdout, "rotation") && strings.Contains(r.Stderr, "the secret "+old.ID+" is ignored")
	if !finished {
		t.Errorf("status after the rotation: %s", r)
	}

	for _, h := range g.Members {
		if _, err := signedBy(old, oldFirst).post(t.Context(), h, "range", "{}"); err == nil || !strings.Contains(err.Error(), "tls:") {
			t.Errorf("%s admits a certificate of the old secret: %v", h.Name, err)
		}
	}

	g.OwnCopy = secret.CAs{next}
	var status struct{ Size struct{ Members int } }
	if r := g.Operator("status", "-o=json"); json.Unmarshal([]byte(r.Stdout), &status) != nil || status.Size.Members != 6 {
		t.Errorf("the size is lost: %s", r)
	}

	written := g.written.Load()
	if keys, err := g.app.Load().Get(t.Context(), "/app/", clientv3.WithPrefix(), clientv3.WithCountOnly()); err != nil || keys.Count < written {
		t.Errorf("%d writes were acknowledged: %v, %v", written, keys, err)
	}
}

type rotatingGroup struct {
	*scenario.LaunchedGroup
	version string
	app     atomic.Pointer[clientv3.Client]
	written atomic.Int64
}

// installClient runs client add or client renew, and restarts the application with the files.
func (g *rotatingGroup) installClient(verb string, more ...string) {
	g.Helper()
	var app scenario.Application
	r := g.Operator(append([]string{"client", verb, "app", "--out=app", "-o=json"}, more...)...)
	if err := json.Unmarshal([]byte(r.Stdout), &app); err != nil {
		g.Fatal(r)
	}
	s := scenario.SecretCluster{T: g.T}
	g.app.Store(s.Dial(g.Members[0], s.TLSConfig(app.CACert, app.Cert, app.Key), "app", s.ReadFile(app.PasswordFile)))
}

func (g *rotatingGroup) keepWriting() {
	var writer sync.WaitGroup
	g.Cleanup(writer.Wait)
	writer.Go(func() {
		for tick := time.Tick(100 * time.Millisecond); g.Context().Err() == nil; <-tick {
			ctx, cancel := context.WithTimeout(g.Context(), time.Second)
			if _, err := g.app.Load().Put(ctx, fmt.Sprint("/app/", g.written.Load()), ""); err == nil {
				g.written.Add(1)
			}
			cancel()
		}
	})
}

// replace replaces the n oldest hosts. The application moves to each new host, and must be able to write there.
func (g *rotatingGroup) replace(n int) {
	g.Helper()
	for _, oldest := range slices.Clone(g.Members[:n]) {
		h := g.Lab.Host(g.version)
		g.Launch(h)
		g.app.Load().SetEndpoints("https://" + h.Addr + ":2379")
		g.Terminate(oldest)
		before := g.written.Load()
		g.Lab.WaitFor("writes through "+h.Name, func(context.Context) error {
			if g.written.Load() < before+2 {
				return errors.New("none was acknowledged")
			}
			return nil
		})
	}
}

// wantAdvice checks the user data and the hosts that status names, with the operator's secrets in either order.
func (g *rotatingGroup) wantAdvice(userData string, hosts []*cluster.Host) {
	g.Helper()
	var want []string
	for _, h := range hosts {
		want = append(want, h.Name)
	}

	slices.Sort(want)
	for range 2 {
		g.OwnCopy = secret.CAs{g.OwnCopy[1], g.OwnCopy[0]}
		g.Lab.WaitFor("the advice "+userData, func(context.Context) error {
			r := g.Operator("status")
			_, rest, _ := strings.Cut(r.Stdout, userData+"\nthen let the group replace these hosts: ")
			names, _, _ := strings.Cut(rest, "\n")
			if got := slices.Sorted(strings.SplitSeq(names, ", ")); !slices.Equal(got, want) {
				return fmt.Errorf("want the hosts %q: %s", want, r)
			}
			return nil
		})
	}
}

// wantKeptOut launches a host that lacks a secret with which members sign. It must not join, and must name that secret.
func (g *rotatingGroup) wantKeptOut(userData secret.CAs, reason string, lacks *secret.CA) {
	g.Helper()
	defer func(current secret.CAs) { g.UserData = current }(g.UserData)
	g.UserData = userData
	r := g.WantWait(g.PowerOn(g.Lab.Host(g.version)), reason)
	if !strings.Contains(r.Stderr, "add the secret "+lacks.ID) || strings.Contains(r.Stderr, "restore") {
		g.Fatalf("want advice about the secret %s: %s", lacks.ID, r)
	}
}
