package risk

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/rotation"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
)

// With two secrets, the read of the auth state finds out which of them the cluster has dropped. The other reads use the
// settings at the same time, so it must leave them as they are.
func TestGatherDoesNotChangeTheSettings(t *testing.T) {
	var cas secret.CAs
	for range 2 {
		ca, err := secret.New().CA()
		if err != nil {
			t.Fatal(err)
		}
		cas = append(cas, ca)
	}

	w := hosttest.New(t, 1)
	w.Member(1).PeerURLs, w.Member(1).ClientURLs, w.Member(1).Health.Reached = nil, nil, "" // so that nothing is dialed
	_, o, _ := w.Host.Observe(t.Context())
	record := rotation.SignDropped(cas[1:], secret.Dropped{cas[0].Revocation()})
	_ = w.Keys.Put(t.Context(), etcdapi.Key{Name: rotation.DroppedKey, Value: record})

	s := w.Host.Settings()
	s.SecretMode = settings.SecretIssues
	s.CAs = cas
	s.Certs = &membercerts.Host{Dir: membercerts.Dir(t.TempDir()), CAs: cas}
	s.Backup.Dir = t.TempDir()
	var parts host.Parts
	h, err := host.New(s, w.Host.Reporter(), host.Options{Root: t.TempDir(), Parts: &parts})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()

	parts.Store = w.Host.Store

	Gather(t.Context(), h, w.Unit, o, Reading{})
	if len(h.Settings().CAs) != 2 || len(h.Settings().Certs.CAs) != 2 {
		t.Errorf("the secrets are %s, and those of the certificates %s, want %s", h.Settings().CAs, h.Settings().Certs.CAs, cas)
	}

	if !strings.Contains(w.Log.String(), cas[0].ID) {
		t.Errorf("no warning about the dropped secret %s:\n%s", cas[0].ID, &w.Log)
	}
}
