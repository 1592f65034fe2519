package remoterestore

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restore"
	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	rules "github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/joiner"
)

const tokenPrefix = "etcd/3-0123456789abcdef0123456789abcdef"

// lostGroup is the bucket of a group whose cluster 1 is gone, with an operator and one waiting host.
type lostGroup struct {
	*testing.T
	s3        *fakes3.Server
	mailbox   *Mailbox
	key       *age.X25519Identity
	command   Remote
	waiting   *Offering
	terminal  strings.Builder  // of the operator
	running   []joiner.Cluster // those that answer
	isStopped bool             // etcd's unit on the waiting host
}

func newLostGroup(t *testing.T) *lostGroup {
	t.Setenv("PATH", t.TempDir()) // no etcd of this machine
	g := &lostGroup{T: t, s3: fakes3.Start(t), key: must[*age.X25519Identity](t)(agekeys.NewClassic())}
	store := g.s3.Store(t, tokenPrefix)
	codec := rules.Codec{Keys: signed.Keys{"0badcafe": []byte("key")}, Token: store.Location().Path()}
	g.mailbox = &Mailbox{store, must[*tokenstore.Source](t)(tokenstore.Open(store)), codec}
	g.waiting = &Offering{Host: g.newHost(t.Output()), Mailbox: g.mailbox, Unit: g}
	g.command = Remote{Host: g.newHost(&g.terminal), Mailbox: g.mailbox, Keys: codec.Keys, Identities: []age.Identity{g.key}}
	g.command.Consent = func(_ context.Context, preview output.Result, _ string) error {
		g.terminal.WriteString(output.TextOf(preview))
		return nil
	}

	g.upload(tokenPrefix, 7)
	return g
}

func (g *lostGroup) newHost(out io.Writer) *host.Host {
	log := logrus.New()
	log.SetOutput(out)
	s := settings.Settings{Timeout: time.Minute, Bucket: bucket.Config{Env: fakes3.Env()}}
	s.Policy = joiner.Policy{Name: "n4", PeerURLs: []string{"https://127.0.0.1:2"}, DataDir: g.TempDir(), Group: true}
	s.Sources.Bootstrap.Bucket = g.mailbox.store
	parts := new(host.Parts)
	h := must[*host.Host](g.T)(host.New(s, logging.NewReporter(log), host.Options{Parts: parts}))
	g.Cleanup(h.Close)
	parts.Observer, parts.Sources.Bootstrapping = g, g.mailbox.token
	parts.NewHost = hosttest.NewHostLike(parts)
	return h
}

// Observe implements host.Observer.
func (g *lostGroup) Observe(ctx context.Context, _ settings.Settings) (joiner.Observation, error) {
	return joiner.Observation{Disk: joiner.Disk{State: joiner.DiskFresh}, Discovery: g.mailbox.token.Look(ctx), Clusters: g.running}, nil
}

func (g *lostGroup) Stop(context.Context) error   { g.isStopped = true; return nil }
func (g *lostGroup) Resume(context.Context) error { g.isStopped = false; return nil }

func (g *lostGroup) check(err error) {
	g.Helper()
	if err != nil {
		g.Fatal(err)
	}
}

func (g *lostGroup) wantError(err error, text string) {
	g.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		g.Fatalf("got %v, want %q", err, text)
	}
}

// upload puts an encrypted file and its manifest below a prefix, and returns its name.
func (g *lostGroup) upload(prefix string, revision int64) string {
	name := snapdir.Name{At: time.Date(2026, 1, 1, 0, int(revision), 0, 0, time.UTC), Cluster: 1, Revision: revision, Encrypted: true}
	content := must[[]byte](g.T)(io.ReadAll(must[io.Reader](g.T)(age.EncryptReader(strings.NewReader("keys"), g.key.Recipient()))))
	saved := snapfile.Snapshot{File: filepath.Join(g.TempDir(), name.String()), Time: &name.At, Cluster: &name.Cluster, Revision: revision}
	saved.Size, saved.Encrypted = int64(len(content)), true
	g.check(os.WriteFile(saved.File, content, 0o600))
	m := backup.Manifest{Format: 1, Name: name.String(), Size: saved.Size, Cluster: 1, Revision: revision, Time: name.At, Quorum: true}
	to := backup.BucketOfToken(g.s3.Store(g, prefix))
	signing := backup.Destination{Store: to, Keys: g.mailbox.codec.Keys}
	return must[backup.Manifest](g.T)(signing.Upload(g.Context(), backup.Saved{Snapshot: saved, Manifest: m}, nil)).Name
}

func (g *lostGroup) writeHeartbeat(cluster joiner.ID) {
	marker := buckettoken.Marker{Format: 1, Token: g.mailbox.codec.Token, Origin: 1, Cluster: cluster}
	g.check(g.mailbox.store.Put(g.Context(), buckettoken.MarkerObject, marker.Encode(g.mailbox.codec.Keys)))
}

func (g *lostGroup) record() record {
	r, _, err := g.mailbox.read(g.Context())
	g.check(err)
	return r
}

func (g *lostGroup) stepHost(want rules.HostStep) error {
	g.Helper()
	step, _, err := g.waiting.step(g.Context())
	if step != want {
		g.Fatalf("the host takes step %d, want %d (%v)", step, want, err)
	}
	return err
}

// stepCommand lets the operator's command take its first step.
func (g *lostGroup) stepCommand() error {
	v, r, err := g.command.observe(g.Context(), nil)
	g.check(err)
	return g.command.execute(g.Context(), rules.DecideCommand(v), v, r)
}

// request lets the host make an offer, and the operator take it.
func (g *lostGroup) request() {
	g.Helper()
	g.check(g.stepHost(rules.HostOffer))
	g.check(g.stepCommand())
	wantState(g.T, g.command, rules.Requested)
}

// commit is what the host does once it has the data of cluster 2 in a temporary directory.
func (g *lostGroup) commit() error {
	h := g.waiting.Host
	h.Options().Parts.Settings.Policy.Restore = &joiner.Restoring{Token: "restored", Signs: true}
	_, o, _ := h.Observe(g.Context())
	return g.waiting.commit(g.Context(), &restore.Prepared{Host: h, Observation: o}, joiner.Plan{Cluster: 2})
}

// finish takes a request to its end, with this report, if there is one.
func (g *lostGroup) finish(report *rules.Report) {
	g.request()
	g.check(g.commit())
	if report != nil {
		g.check(g.mailbox.writeReport(g.Context(), g.waiting.offer.Nonce, *report))
	}
	g.writeHeartbeat(2)
	g.check(g.stepHost(rules.HostFinish))
}
