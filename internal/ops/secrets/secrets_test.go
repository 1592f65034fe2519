package secrets_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/secrets"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

// rotating returns a host that has an old and a new secret. Its status lists no members, so none is probed.
func rotating(t *testing.T) (w *hosttest.World, s joiner.Status, cas secret.CAs) {
	t.Helper()
	for range 2 {
		ca, err := secret.New().CA()
		if err != nil {
			t.Fatal(err)
		}
		cas = append(cas, ca)
	}
	w = hosttest.New(t, 3)
	w.Parts.Settings.SecretMode = settings.SecretIssues
	w.Parts.Settings.CAs, w.Parts.Settings.Certs = cas, &membercerts.Host{Dir: membercerts.Dir(t.TempDir()), CAs: cas}
	return w, joiner.Status{Quorum: true, Cluster: joiner.Cluster{ID: w.Cluster.ID}}, cas
}

func TestValidOmitsADroppedSecretAndWarnsOnce(t *testing.T) {
	w, s, cas := rotating(t)
	if valid := w.Host.Secrets().Valid(s); len(valid) != 2 {
		t.Errorf("before a secret is dropped: %s", valid)
	}

	record := rotation.SignDropped(cas[1:], secret.Dropped{cas[0].Revocation()})
	_ = w.Keys.Put(t.Context(), etcdapi.Key{Name: rotation.DroppedKey, Value: record})
	for range 2 {
		if valid := w.Host.Secrets().Valid(s); !slices.Equal(valid, cas[1:]) || !slices.Equal(w.Host.Settings().Certs.CAs, valid) {
			t.Errorf("valid are %s, and the certificates use %s, want %s", valid, w.Host.Settings().Certs.CAs, cas[1:])
		}
	}

	if strings.Count(w.Log.String(), "level=warning") != 1 {
		t.Errorf("want one warning:\n%s", &w.Log)
	}
}

func TestShareDroppedSignsTheRecordWithEverySecret(t *testing.T) {
	w, s, cas := rotating(t)
	_, _, earlier := rotating(t)
	record := rotation.SignDropped(cas[:1], secret.Dropped{earlier[0].Revocation()})
	_ = w.Keys.Put(t.Context(), etcdapi.Key{Name: rotation.DroppedKey, Value: record})
	for i, step := range []struct{ dryRun, reports, signed bool }{{true, true, false}, {false, true, true}, {false, false, true}} {
		written, err := w.Host.Secrets().ShareDropped(t.Context(), s, step.dryRun)
		key, _ := w.Keys.Get(t.Context(), rotation.DroppedKey)
		signed := rotation.VerifyDropped(cas[1:], key.Value).Has(earlier[0])
		if err != nil || (written != nil) != step.reports || signed != step.signed {
			t.Errorf("run %d: wrote %v, signed with the new secret: %t, %v", i, written, signed, err)
		}
	}
}

// A value that none of this host's secrets has signed may be forged, so it must not get a signature.
func TestOnlyValidKeysAreSignedAgain(t *testing.T) {
	for _, isValid := range []bool{true, false} {
		w, s, cas := rotating(t)
		ctx, id, signer := t.Context(), s.Cluster.ID, cas[:1]
		if !isValid {
			_, _, signer = rotating(t)
		}
		marker := joiner.RecoveryMarker{Succession: joiner.SuccessionKeys(signer.SuccessionKeys()).Sign(joiner.Succession{Cluster: id, Of: 8})}
		_ = w.Keys.Put(ctx, etcdapi.Key{Name: joiner.RestoredKeys + "9", Value: []byte(marker.Value())})
		_ = w.Keys.Put(ctx, etcdapi.Key{Name: joiner.SizeKey, Value: rollout.SignSize(signer.SigningKeys(), id, 5)})
		if err := errors.Join(w.Host.Secrets().ResignSize(ctx, id), w.Host.Secrets().ResignSuccession(ctx, id)); err != nil {
			t.Fatal(err)
		}
		key, _ := w.Keys.Get(ctx, joiner.SizeKey)
		size := rollout.VerifySize(cas[1:].SigningKeys(), id, key.Value)
		if (size.Size == 5) != isValid || (key.Revision > 2) != isValid {
			t.Errorf("valid %t: the new secret finds %+v at revision %d", isValid, size, key.Revision)
		}
		key, _ = w.Keys.Get(ctx, joiner.RestoredKeys+"9")
		want := joiner.SuccessionKeys(cas.SuccessionKeys()).Sign(marker.Succession)
		if signed := slices.Equal(joiner.ParseRecoveryMarker(key.Value).Succession.Signatures, want.Signatures); signed != isValid {
			t.Errorf("valid %t: the marker is %s", isValid, key.Value)
		}
	}
}

func TestMigratesFromHTTP(t *testing.T) {
	for _, c := range []struct {
		hasSecret bool
		url       string
		want      bool
	}{
		{true, "http://192.0.2.1:2379", true},
		{true, "https://192.0.2.1:2379", false},
		{true, "http://localhost:2379", false},
		{false, "http://192.0.2.1:2379", false},
	} {
		var s settings.Settings
		if c.hasSecret {
			s.SecretMode = settings.SecretIssues
		}
		if got := secrets.MigratesFromHTTP(s, []joiner.Member{{ClientURLs: []string{c.url}}}); got != c.want {
			t.Errorf("%+v: %t", c, got)
		}
	}
}
