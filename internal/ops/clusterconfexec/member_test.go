package clusterconfexec

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

// member is the first host of a simulated cluster.
type member struct {
	*hosttest.World
	Handler
	t    *testing.T
	file statedir.ClusterSettings
	keys signed.Keys
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newMember(t *testing.T) *member { return newMemberOf(t, 3) }

func newMemberOf(t *testing.T, voters int) *member {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "secret"), []byte(secret.New().Reveal()+"\n"), 0o600))
	cas, err := secret.ReadFile(filepath.Join(dir, "secret"))
	must(t, err)
	w := hosttest.New(t, voters)
	m := &member{World: w, t: t, file: statedir.ClusterSettingsOf(dir, "etcd.service"), keys: cas.SigningKeys()}
	w.Parts.Settings.SecretMode = settings.SecretIssues
	w.Parts.Settings.CAs = cas
	w.Parts.Settings.Certs = &membercerts.Host{Dir: membercerts.Dir(dir), CAs: cas}
	w.Parts.Settings.Cluster.File = m.file
	m.Handler = Handler{Host: w.Host, Unit: w.Unit}
	w.Parts.NextStart = m.nextStart
	must(t, restart.RecordStart(w.Next, w.Unit))
	return m
}

func (m *member) nextStart(_ context.Context, unit *etcdunit.Target) (next settings.Settings, err error) {
	values := unit.Proposed
	next = m.Next
	next.HostValues = map[clusterconf.Name]clusterconf.HostValue{}
	next.Backup.Bucket = values[clusterconf.Bucket]
	next.Cluster.Values = values
	if quota := values[clusterconf.Quota]; quota != "" {
		next.Derived = []joiner.Setting{{Flag: clusterconf.Quota.Flag(), Value: quota}}
	}
	next.Cluster.Copy, err = m.file.Read()
	return next, err
}

func (m *member) record(generation uint64) clusterconf.Record {
	return clusterconf.Record{Cluster: m.Cluster.ID, Generation: generation, Values: clusterconf.Values{clusterconf.Quota: "3000000000"}}
}

func (m *member) put(key string, value []byte) {
	must(m.t, m.Keys.Put(m.t.Context(), etcdapi.Key{Name: key, Value: value}))
}

func (m *member) get(key string) etcdapi.Key {
	k, err := m.Keys.Get(m.t.Context(), key)
	must(m.t, err)
	return k
}

func (m *member) do(task rollout.Task) error { return m.Do(m.t.Context(), task, restart.Local()) }

func (m *member) status() joiner.Status {
	h := m.World.Host
	s, err := host.AwaitQuorum(m.t.Context(), h.Settings().Policy, h.Observe)
	must(m.t, err)
	return s
}

// sync returns the host's copy after a run of maintain.
func (m *member) sync(o SyncOptions) clusterconf.Copy {
	m.t.Helper()
	h := m.World.Host
	_, err := m.Sync(m.t.Context(), m.status(), o)
	must(m.t, err)
	m.Parts.Settings.Cluster.Copy, err = m.file.Read()
	must(m.t, err)
	return h.Settings().Cluster.Copy
}

func TestSyncRepairsTheRecord(t *testing.T) {
	m := newMember(t)
	current := m.record(2).Sign(m.keys)
	m.put(clusterconf.RecordKey, current)
	m.put(clusterconf.ReportKey(99), []byte("of a removed member"))
	if own := m.sync(SyncOptions{DryRun: true}); own.Exists() {
		t.Errorf("a dry run has stored %+v", own)
	}

	m.sync(SyncOptions{})
	report := m.get(clusterconf.ReportKey(1))
	if own := m.sync(SyncOptions{}); own.Generation != 2 || report.Revision == 0 || m.get(report.Name).Revision != report.Revision {
		t.Errorf("the copy is %+v, and an idle run must not rewrite the report %+v", own, report)
	}

	if m.get(clusterconf.ReportKey(99)).Revision != 0 {
		t.Error("the report of a removed member remains")
	}

	m.put(clusterconf.RecordKey, m.record(1).Sign(m.keys))
	if own := m.sync(SyncOptions{}); own.Generation != 2 || !bytes.Equal(m.get(clusterconf.RecordKey).Value, current) {
		t.Errorf("after a replay, the copy is %+v, and the record %s", own, m.get(clusterconf.RecordKey).Value)
	}
}

func TestNewHostUploadsOnceConfirmed(t *testing.T) {
	m := newMember(t)
	replayed := m.record(1)
	replayed.Values[clusterconf.Recipient] = "age1former"
	m.put(clusterconf.RecordKey, replayed.Sign(m.keys))
	report := clusterconf.Report{Cluster: m.Cluster.ID, Member: 2, Generation: 2, Confirmed: true, Members: []joiner.ID{1, 2, 3}}
	m.put(clusterconf.ReportKey(2), report.Sign(m.keys))
	own := m.sync(SyncOptions{})
	if err := snapshots.ConfirmUploads(t.Context(), m.World.Host, m.Observation(), 0); own.Confirmed || !errors.Is(err, snapshots.ErrUnconfirmed) {
		t.Errorf("%+v: %v", own, err)
	}

	report.Generation = 1
	m.put(clusterconf.ReportKey(2), report.Sign(m.keys))
	must(t, snapshots.ConfirmUploads(t.Context(), m.World.Host, m.Observation(), 0))
	if own := m.sync(SyncOptions{}); !own.Confirmed {
		t.Errorf("%+v", own)
	}
}

func TestCheck(t *testing.T) {
	m := newMember(t)
	m.put(clusterconf.RecordKey, m.record(2).Sign(m.keys))
	m.sync(SyncOptions{})
	for _, c := range []struct {
		settings   string
		generation uint64
		due        bool
		refusal    string
	}{
		{"", 2, false, ""},
		{"ETCD_QUOTA_BACKEND_BYTES=4000000000\n", 2, true, ""},
		{"ETCD_QUOTA_BACKEND_BYTES=4000000000\n", 1, false, "it has generation 2"},
		{"ELASTIC_ETCD_SNAPSHOT_BUCKET=s3://backups/p\n", 2, false, "only encrypted snapshots"},
		{"ETCD_OF_A_NEWER_RELEASE=1\n", 2, false, "too old"},
	} {
		due, err := m.Check(t.Context(), rollout.Task{Verb: rollout.ApplySettings, Settings: c.settings, Generation: c.generation})
		isRefused := err != nil && c.refusal != "" && strings.Contains(err.Error(), c.refusal)
		if due != c.due || (err != nil || c.refusal != "") != isRefused {
			t.Errorf("%q: due %t: %v", c.settings, due, err)
		}
	}

	if events := m.Events(); events != "" {
		t.Errorf("a check has done: %s", events)
	}
}

func TestFailedMemberReturnsToItsCopy(t *testing.T) {
	m := newMember(t)
	var starts []string
	m.Boot = func() {
		quota := m.file.Pending()[clusterconf.Quota]
		starts = append(starts, quota)
		m.Started()
		if quota != "" {
			m.Crashed()
		}
	}

	err := m.do(rollout.Task{Verb: rollout.ApplySettings, Settings: "ETCD_QUOTA_BACKEND_BYTES=4000000000\n"})
	if err == nil || !strings.Contains(err.Error(), "runs again as it did before") || strings.Join(starts, ",") != "4000000000," {
		t.Errorf("etcd has started with %q: %v", starts, err)
	}
}

func TestBucketThatRejectsTheHost(t *testing.T) {
	m, server := newMember(t), fakes3.Start(t)
	identity, err := agekeys.NewClassic()
	must(t, err)
	m.Next.Backup.Recipients = snapfile.Recipients{identity.Recipient().String()}
	m.Next.Bucket.Env = fakes3.Env()
	url := server.Location("etcd").String()
	for url, isRefused := range map[string]bool{url: false, strings.Replace(url, fakes3.Bucket, "missing", 1): true} {
		_, err := m.Check(t.Context(), rollout.Task{Verb: rollout.StoreSettings, Settings: clusterconf.Values{clusterconf.Bucket: url}.Text()})
		if (err != nil) != isRefused {
			t.Errorf("%s: %v", url, err)
		}
	}
}
