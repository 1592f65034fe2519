package remoterestore

import (
	"bytes"
	"context"
	"errors"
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
	rules "github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/output"
)

func must[T any](t *testing.T) func(T, error) T {
	return func(value T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

// commandWith returns the operator's command for a bucket with a request in this state, or with garbage for "".
func commandWith(t *testing.T, state rules.State) Remote {
	t.Helper()
	store := fakes3.Start(t).Store(t, "etcd/3-0123456789abcdef0123456789abcdef")
	codec := rules.Codec{Keys: signed.Keys{"0badcafe": []byte("key")}, Token: store.Location().Path()}
	stored := []byte("garbage")
	if state != "" {
		stored = codec.SignRequest(rules.Request{State: state, Host: rules.Host{Name: "n4"}, Nonce: "NONCE", Cluster: 2})
	}

	if err := store.Put(t.Context(), rules.RequestName, stored); err != nil {
		t.Fatal(err)
	}

	log := logrus.New()
	log.SetOutput(io.Discard)
	s := settings.Settings{Timeout: time.Minute}
	h := must[*host.Host](t)(host.New(s, logging.NewReporter(log), host.Options{Parts: new(host.Parts)}))
	t.Cleanup(h.Close)
	return Remote{
		Host:    h,
		Mailbox: &Mailbox{store, must[*tokenstore.Source](t)(tokenstore.Open(store)), codec},
		Consent: func(context.Context, output.Result, string) error { return errors.New("the operator says no") },
	}
}

func wantState(t *testing.T, c Remote, want rules.State) {
	t.Helper()
	if r, _, err := c.Mailbox.read(t.Context()); err != nil || r.State != want {
		t.Errorf("the request is %q, want %q (%v)", r.State, want, err)
	}
}

func TestWithdrawAsksIfAHostMayHaveData(t *testing.T) {
	for state, wantWithoutConsent := range map[rules.State]rules.State{
		rules.Requested: rules.Withdrawn, rules.Committed: rules.Committed, "": "",
	} {
		c := commandWith(t, state)
		_, _ = c.Withdraw(t.Context())
		wantState(t, c, wantWithoutConsent)
		c.Consent = func(context.Context, output.Result, string) error { return nil }
		must[string](t)(c.Withdraw(t.Context()))
		wantState(t, c, rules.Withdrawn)
	}
}

func TestCommittedRequestOfALiveHostIsNotWithdrawn(t *testing.T) {
	c := commandWith(t, rules.Committed)
	c.Consent = func(context.Context, output.Result, string) error { return nil }
	if err := c.Mailbox.writeOffer(t.Context(), rules.Offer{Nonce: "NONCE"}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Withdraw(t.Context()); err == nil || !strings.Contains(err.Error(), "was running") {
		t.Errorf("got %v", err)
	}
	wantState(t, c, rules.Committed)
}

func TestOnlyAnUncommittedRequestOfASilentHostEndsByItself(t *testing.T) {
	c := commandWith(t, rules.Requested)
	if _, err := c.Run(t.Context()); err == nil || !strings.Contains(err.Error(), "was withdrawn: the host has stopped responding") {
		t.Errorf("got %v", err)
	}
	c = commandWith(t, rules.Committed)
	c.Host.Options().Parts.Settings.Timeout = time.Millisecond
	if _, err := c.Run(t.Context()); err == nil || !strings.Contains(err.Error(), "--withdraw") {
		t.Errorf("got %v", err)
	}
	wantState(t, c, rules.Committed)
}

func TestWrappedKeyOpensOnlyOneFile(t *testing.T) {
	operator, temporary := must[*age.X25519Identity](t)(agekeys.NewClassic()), must[*age.HybridIdentity](t)(age.GenerateHybridIdentity())
	bytesOf := must[[]byte](t)
	encrypt := func() []byte {
		return bytesOf(io.ReadAll(must[io.Reader](t)(age.EncryptReader(strings.NewReader("keys"), operator.Recipient()))))
	}

	requested, other := encrypt(), encrypt()
	fileKey := bytesOf(age.DecryptHeader(bytesOf(age.ExtractHeader(bytes.NewReader(requested))), operator))
	identity := must[age.Identity](t)(unwrapFileKey(bytesOf(encryptFor(temporary.Recipient().String(), fileKey)), temporary))
	if _, err := age.Decrypt(bytes.NewReader(requested), identity); err != nil {
		t.Errorf("the requested snapshot: %v", err)
	}

	if _, err := age.Decrypt(bytes.NewReader(other), identity); err == nil {
		t.Error("the key opens another snapshot")
	}
}

// cancelOnLog interrupts a command as soon as it logs something.
type cancelOnLog context.CancelFunc

func (cancel cancelOnLog) Write(p []byte) (int, error) {
	cancel()
	return len(p), nil
}

func TestIdentityIsCheckedBeforeTheWait(t *testing.T) {
	newIdentity := func() *age.X25519Identity { return must[*age.X25519Identity](t)(agekeys.NewClassic()) }
	right, wrong := newIdentity(), newIdentity()
	name := snapdir.Name{At: time.Now(), Cluster: 1, Revision: 7, Encrypted: true}
	content := must[[]byte](t)(io.ReadAll(must[io.Reader](t)(age.EncryptReader(strings.NewReader("keys"), right.Recipient()))))
	saved := snapfile.Snapshot{File: filepath.Join(t.TempDir(), name.String()), Time: &name.At, Cluster: &name.Cluster, Revision: 7, Size: int64(len(content)), Encrypted: true}
	if err := os.WriteFile(saved.File, content, 0o600); err != nil {
		t.Fatal(err)
	}

	for _, test := range []struct {
		state    rules.State
		identity age.Identity
		want     string
	}{
		{rules.Withdrawn, wrong, "--identity cannot decrypt the snapshot"},
		{rules.Withdrawn, right, "interrupted: no restore was requested"},
		{rules.Committed, wrong, "interrupted: a restore that was requested continues"},
	} {
		c := commandWith(t, test.state)
		c.Keys, c.Identities = c.Mailbox.codec.Keys, []age.Identity{test.identity}
		m := backup.Manifest{Format: 1, Name: name.String(), Size: saved.Size, Cluster: 1, Revision: 7}
		to := backup.Destination{Store: c.Mailbox.Snapshots(), Keys: c.Keys}
		must[backup.Manifest](t)(to.Upload(t.Context(), backup.Saved{Snapshot: saved, Manifest: m}, nil))
		ctx, cancel := context.WithCancel(t.Context())
		c.Host.Log().SetOutput(cancelOnLog(cancel))
		if _, err := c.Run(ctx); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: got %v, want %q", test.state, err, test.want)
		}
	}
}
