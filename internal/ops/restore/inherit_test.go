package restore

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/joiner"
)

// adoptedSnapshot returns the snapshot of a cluster that served http, and a new host with mutual TLS.
func adoptedSnapshot(t *testing.T) (r Opened, s settings.Settings) {
	_, s.CAs = newSecret(t)
	s.SecretMode = settings.SecretIssues
	s.EtcdConf, _ = s.EtcdConf.With([]joiner.Setting{{Flag: "cert-file", Value: "member.pem"}})
	s.Cluster.File = statedir.ClusterSettingsOf(t.TempDir(), "etcd.service")
	s.Cluster.Inherited.Due = true

	report := clusterconf.Report{
		Cluster:  7,
		Member:   1,
		Settings: map[clusterconf.Name]clusterconf.HostValue{clusterconf.Quota: {Value: "8000000000", Source: clusterconf.FromHost}},
		Serving:  &clusterconf.Serving{HTTP: true, Loopback: true, V2: true},
	}
	r.Snapshot.Listed = []joiner.Member{{ID: 1, ClientURLs: []string{"http://10.0.0.1:2379"}}}
	r.stored.reports = map[string][]byte{clusterconf.ReportKey(1): report.Sign(s.SigningKeys())}
	return r, s
}

func TestNewHostInheritsFromTheSnapshot(t *testing.T) {
	r, s := adoptedSnapshot(t)
	want := []clusterconf.Name{clusterconf.ClientURLs, clusterconf.Quota}

	if err := r.saveSettings(s, 8); err != nil {
		t.Fatal(err)
	}

	if got, err := s.Cluster.File.Inherited(); !slices.Equal(got.Names(), want) {
		t.Errorf("this host inherits %v (%v), want %v", got.Names(), err, want)
	}

	if got := r.quota(s).Bytes; got != 8e9 {
		t.Errorf("quota = %d, want 8 GB", got)
	}

	edit := r.reportEdits(s, joiner.Plan{Cluster: 8, Config: &joiner.EtcdConfig{InitialClusterToken: "restored"}})[0]
	next := s.Heir(nil)
	next.Members = []joiner.Member{{ID: joiner.InitialMemberID(s.Policy.PeerURLs, "restored")}}
	next.Reports = clusterconf.VerifyReports(s.SigningKeys(), 8, map[string][]byte{edit.Key: []byte(edit.Value)})
	if got, _ := next.Inherit(); !slices.Equal(got.Names(), want) {
		t.Errorf("the next host inherits %v, want %v", got.Names(), want)
	}
}

func TestRestoreThatLocksClientsOut(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*Opened, *settings.Settings)
		isRefused bool
	}{
		"a new host":   {func(*Opened, *settings.Settings) {}, true},
		"with consent": {func(_ *Opened, s *settings.Settings) { s.Policy.Consents = true }, false},
		"an image":     {func(_ *Opened, s *settings.Settings) { s.Cluster.Inherited.Due = false }, false},
		"no reports":   {func(r *Opened, _ *settings.Settings) { r.stored.reports = nil }, false},
	} {
		t.Run(name, func(t *testing.T) {
			r, s := adoptedSnapshot(t)
			c.change(&r, &s)
			log, logged := test.NewNullLogger()

			err := r.checkClients(s, log)

			if (err != nil) != c.isRefused {
				t.Errorf("error = %v, want a refusal: %t", err, c.isRefused)
			}
			if said := fmt.Sprint(err, logged.Entries); !strings.Contains(said, "setup --signing-secret-file") {
				t.Errorf("output = %s, want the command of setup", said)
			}
		})
	}
}
