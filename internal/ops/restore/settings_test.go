package restore

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/joiner"
)

func newSecret(t *testing.T) (file string, cas secret.CAs) {
	file = filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte(secret.New().Reveal()), 0o600); err != nil {
		t.Fatal(err)
	}
	cas, err := secret.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return file, cas
}

func TestSettingsOfRestoredCluster(t *testing.T) {
	const lost, restored joiner.ID = 7, 8
	_, current := newSecret(t)
	formerFile, former := newSecret(t)
	record := func(cas secret.CAs, cluster joiner.ID, generation uint64) clusterconf.Record {
		return clusterconf.Record{Cluster: cluster, Generation: generation, Values: clusterconf.Values{clusterconf.Quota: "3000000000", clusterconf.Bucket: "s3://b",
			clusterconf.BucketCredentials: clusterconf.EncryptCredentials(cas.SigningKeys(), clusterconf.Credentials{AccessKeyID: "id", SecretAccessKey: "key"})}}
	}

	stored := func(cas secret.CAs, cluster joiner.ID, generation uint64) []byte {
		return record(cas, cluster, generation).Sign(cas.SigningKeys())
	}

	for name, c := range map[string]struct {
		inSnapshot, beforeRewind []byte
		own                      clusterconf.Record
		formerFile               string
		unrelated                []string
		want                     uint64
	}{
		"none":                 {},
		"a new host":           {inSnapshot: stored(current, lost, 2), want: 2},
		"a newer copy":         {inSnapshot: stored(current, lost, 2), own: record(current, lost, 3), want: 3},
		"an older copy":        {inSnapshot: stored(current, lost, 2), own: record(current, lost, 1), want: 2},
		"an earlier moment":    {inSnapshot: stored(current, lost, 2), beforeRewind: stored(current, lost, 4), want: 4},
		"of another cluster":   {inSnapshot: stored(current, 5, 2)},
		"of another secret":    {inSnapshot: stored(former, lost, 2)},
		"of the former secret": {inSnapshot: stored(former, lost, 2), formerFile: formerFile, want: 2},
		"a copy for staging":   {inSnapshot: stored(current, lost, 2), unrelated: []string{"7"}, want: 2},
	} {
		s := settings.Settings{Policy: joiner.Policy{Unrelated: c.unrelated},
			CAs: current}
		s.Cluster.File = statedir.ClusterSettingsOf(t.TempDir(), "etcd.service")
		s.Cluster.Copy.Record = c.own
		r := Opened{FormerSecretFile: c.formerFile, Snapshot: snapfile.Snapshot{Cluster: new(lost)}}
		r.stored.settings, r.whole.settings = c.inSnapshot, c.beforeRewind
		log, logged := test.NewNullLogger()
		r.record = r.restoredSettings(s, log)
		if isIgnored := c.inSnapshot != nil && c.want == 0; isIgnored != (len(logged.Entries) > 0) {
			t.Errorf("%s: logged %v", name, logged.Entries)
		}
		edits := r.settingsEdits(s, restored, log)
		if err := r.saveSettings(s, restored); err != nil {
			t.Fatal(err)
		}
		own, _ := s.Cluster.File.Read()
		if own.Generation != c.want || (len(edits) > 0) != own.Exists() {
			t.Fatalf("%s: the copy is %+v, and the edits are %v", name, own, edits)
		}
		if c.want == 0 {
			continue
		}
		fetched, mustWrite := clusterconf.Copy{}.Reconcile(restored, current.SigningKeys(), current.SigningKeys(), []byte(edits[0].Value))
		if fetched.Generation != c.want || mustWrite || !own.Confirmed || own.Cluster != restored || r.quota(s).Bytes != 3e9 {
			t.Errorf("%s: the copy is %+v, the record is %+v, and %s", name, own, fetched, r.quota(s))
		}
		_, noKeys := os.Stat(s.Cluster.File.CredentialsFile())
		if uploads := c.unrelated == nil; uploads != (noKeys == nil) || uploads != (fetched.Values[clusterconf.Bucket] != "") {
			t.Errorf("%s: %+v, %v", name, fetched, noKeys)
		}
		s.HostValues = map[clusterconf.Name]clusterconf.HostValue{clusterconf.Quota: {Source: clusterconf.FromHost}}
		if r.quota(s) != s.Next.Quota() {
			t.Errorf("%s: the host's own quota is ignored", name)
		}
	}
}

func TestClustersSettingsAreNoFlags(t *testing.T) {
	s := settings.Settings{HostValues: map[clusterconf.Name]clusterconf.HostValue{clusterconf.Recipient: {Source: clusterconf.FromCluster}}}
	s.Bucket.Env = environ.Vars{"ELASTIC_ETCD_SNAPSHOT_RECIPIENT=age1a", "ELASTIC_ETCD_SNAPSHOT_BUDGET=1GB"}
	r := Opened{Snapshot: snapfile.Snapshot{File: "s3://b/a.db.age"}}
	r.record.Values = clusterconf.Values{clusterconf.Recipient: "age1a", clusterconf.Bucket: "s3://other"}
	if flags, missing := configuredBackupFlags(s), r.missingBackupFlags(s); flags != " --snapshot-budget=1GB" || len(missing) > 0 {
		t.Errorf("%q, and %v", flags, missing)
	}
}
