package snapshots

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/testenv/fakekv"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// member is a host whose member serves keys and snapshots.
type member struct {
	*testing.T
	*hosttest.World
	etcd   *fakekv.Server
	config *backup.Config
}

func newMember(t *testing.T) member {
	m := member{T: t, World: hosttest.New(t, 3), etcd: fakekv.Start(t)}
	m.Cluster.ID, m.Disk.ClusterID = fakekv.ClusterID, fakekv.ClusterID
	for i := range m.Cluster.Members {
		m.Cluster.Members[i].ClientURLs = []string{m.etcd.URL()}
	}

	m.Disk.Members = m.Cluster.Members
	h := m.Host
	m.Parts.Settings.Backup = backup.Config{Dir: t.TempDir(), Keep: 7, Every: "auto"}
	m.Parts.Settings.HistoryDir = t.TempDir()
	m.Parts.Settings.Bucket.Env = fakes3.Env()
	m.Parts.Client = must(host.New(h.Settings(), h.Reporter(), host.Options{})).Client()
	t.Cleanup(h.Client().Close)
	own := must(h.Client().ConnectOwn(t.Context(), etcdapi.Where{Data: fakekv.ClusterID, Self: 1, Known: m.Disk.Members}))
	m.Parts.Store = func(joiner.ID) etcdapi.Store { return own.Store }
	m.config = &m.Parts.Settings.Backup
	return m
}

func (m member) encrypt() {
	m.config.Recipients = []string{must(agekeys.NewClassic()).Recipient().String()}
}

func (m member) withBucket() *fakes3.Server {
	server := fakes3.Start(m.T)
	m.encrypt()
	m.Parts.Settings.CAs = secret.CAs{must(secret.New().CA())}
	m.config.Bucket = server.Location("etcd").String()
	return server
}

func (m member) job() *Job {
	m.etcd.Flush(m.Host.Settings().Policy.DataDir)
	j := &Job{Config: *m.config, Log: m.Host.Log()}
	return must(j, j.Check())
}

func (m member) tick() string {
	return must(Tick{Job: m.job(), Settings: m.Host.Settings(), Client: m.Host.Client()}.Run(m.Context(), m.Disk)).Outcome
}

func (m member) observe() snapcatalog.BackupFacts {
	s, _ := joiner.StatusOf(m.Host.Settings().Policy, m.Observation())
	return Observer{Settings: m.Host.Settings(), Store: m.Host.Store(0), Timeout: time.Minute}.Observe(m.Context(), s)
}

func (m member) value(key string) string {
	return string(must(m.Host.Store(0).Get(m.Context(), key)).Value)
}

func (m member) saved(at string) []backup.Stored {
	store := must(backup.OpenStore(at, m.Host.Settings().Bucket))
	return must(backup.Catalog{Stores: []backup.Store{store}}.List(m.Context())).Snapshots
}

func TestTicksAndTheirWindow(t *testing.T) {
	m := newMember(t)
	m.config.Every = ""
	if outcome := m.tick(); outcome != "skipped" || !m.observe().FrequentOff {
		t.Errorf("without the setting: %s, %+v", outcome, m.observe())
	}

	m.config.Every = "auto"
	if outcomes := m.tick() + " " + m.tick(); outcomes != "saved not-due" {
		t.Errorf("got %s", outcomes)
	}

	if f := m.observe(); f.Window().From.IsZero() || f.Window().Shrunk || f.Direct.PlainDir != "" {
		t.Errorf("got %+v", f)
	}

	m.encrypt()
	m.tick()
	if r := m.observe().Direct; r.PlainDir != m.config.Dir {
		t.Errorf("the plain snapshot is not reported: %+v", r)
	}
}

func TestWindowSurvivesADeletionOfAllKeys(t *testing.T) {
	m := newMember(t)
	m.tick()
	m.tick()
	before := m.observe().Window()
	m.etcd.Write("")
	if got := m.observe().Window(); got.From.IsZero() || !got.From.Equal(before.From) || m.value(snapcatalog.TimelineKey) != "" {
		t.Errorf("got %+v, want %+v, and no write", got, before)
	}
}

func TestDeletedKeysAreWrittenAgain(t *testing.T) {
	for name, c := range map[string]struct {
		afterwards func(member)
		areBack    bool
	}{
		"from the copy":       {func(m member) { m.etcd.Compact() }, true},
		"from etcd's history": {func(m member) { m.Parts.Settings.HistoryDir = "no" }, true},
		"not in a new cluster with the same ID": {func(m member) {
			m.etcd.Compact()
			dir := filepath.Join(m.Host.Settings().Policy.DataDir, "member")
			must(0, os.Rename(dir, dir+"-old"))
		}, false},
	} {
		m := newMember(t)
		m.etcd.Write(joiner.SizeKey+"=5", joiner.RecoveryMarkerKey+"=by-hand", joiner.RestoredKeys+"1={}", backup.HistoryKey+"={}")
		m.tick()
		before := map[string]string{}
		for _, key := range []string{snapcatalog.TimelineKey, joiner.SizeKey, joiner.RecoveryMarkerKey, joiner.RestoredKeys + "1"} {
			before[key] = m.value(key)
		}
		m.etcd.Write("_")
		c.afterwards(m)
		m.tick()
		for key, value := range before {
			if got := m.value(key); (got == value) != c.areBack || m.value(backup.HistoryKey) != "" {
				t.Errorf("%s: %s was %s, and is %q", name, key, value, got)
			}
		}
	}
}

func TestKeyThatIsDeletedOnPurposeStaysDeleted(t *testing.T) {
	m := newMember(t)
	m.etcd.Write(joiner.SizeKey + "=5")
	m.tick()
	for _, prefix := range []string{joiner.SizeKey, "_"} {
		m.etcd.Write(prefix)
		m.tick()
		if m.value(joiner.SizeKey) != "" {
			t.Errorf("the size is back after deleting %s", prefix)
		}
	}
}

func TestOlderHostStartsATimelineAfterADeletion(t *testing.T) {
	m := newMember(t)
	m.tick()
	m.etcd.Write("_")
	other := must(backup.EnsureTimeline(t.Context(), m.Host.Store(0), fakekv.ClusterID, ""))
	m.tick()
	latest, err := Finder{Config: *m.config}.directory().Choose(t.Context(), "", snapcatalog.Query{})
	if err != nil || latest.Timeline.ID != other.ID {
		t.Errorf("got the timeline %+v, %v", latest.Timeline, err)
	}
}

func TestPowerOff(t *testing.T) {
	for name, c := range map[string]struct {
		noQuorum, unused bool
		uploads          int
	}{"with a quorum": {false, false, 2}, "without a quorum": {true, false, 2}, "never used": {true, true, 0}} {
		m := newMember(t)
		m.encrypt()
		m.config.Bucket = fakes3.Start(t).Location("etcd").String()
		m.Parts.Settings.OwnClientURLs = []string{m.etcd.URL()}
		m.NoQuorum = c.noQuorum
		if c.unused {
			m.etcd.Compact()
		} else {
			m.etcd.Write("/a=1")
		}
		last := &Last{Job: m.job(), Show: func(snapfile.Snapshot) error { return nil }}
		for range 2 { // the second finds no change
			must(0, last.Interim(t.Context(), m.Host))
		}
		must(0, last.Final(t.Context(), m.Host, m.Observation(), func(context.Context) error { return nil }))
		if uploads, files := len(m.saved(m.config.Bucket)), len(m.saved(m.config.Dir)); uploads != c.uploads || files != c.uploads/2 {
			t.Errorf("%s: %d uploads and %d files", name, uploads, files)
		}
	}
}

func TestUploadOfADailySnapshot(t *testing.T) {
	m, s3, ctx := newMember(t), fakes3.Start(t), t.Context()
	m.encrypt()
	m.config.Bucket = s3.Location("etcd").String()
	m.etcd.Write("/a=1")
	h, job := m.Host, m.job()
	own := prepareMember(ctx, h.Settings(), m.Observation(), h.Store)
	saved := must(job.Saver().SaveCopy(ctx, must(runningCopy(h.Client(), nil, own))))
	for uploads, fault := range []fakes3.Fault{fakes3.Status(403, "AccessDenied"), nil} {
		s3.SetFault(fault)
		m.Parts.Store = func(joiner.ID) etcdapi.Store { return &m.Keys }
		err := job.Upload(ctx, h, m.Observation(), saved, nil)
		s3.SetFault(nil)
		failures := FailedUploads(ctx, &m.Keys, own.Status)
		if (err == nil) != (fault == nil) || len(m.saved(m.config.Bucket)) != uploads || len(failures) != 1-uploads {
			t.Errorf("got %v, and the failures %v", err, failures)
		}
	}
}

func TestQueuedSnapshotIsUploadedOnce(t *testing.T) {
	m, ctx := newMember(t), t.Context()
	m.withBucket()
	m.etcd.Write("/a=1")
	h, job := m.Host, m.job()
	own := prepareMember(ctx, h.Settings(), m.Observation(), h.Store)
	saved := must(job.BeforeCompaction().SaveCopy(ctx, must(runningCopy(h.Client(), nil, own))))

	queue := statedir.UploadQueueOf(h.Settings().HistoryDir)
	must(0, errors.Join(queue.Add(saved.Manifest.Name), queue.Add("one-that-was-replaced")))
	isDone, err := job.uploadQueue(ctx, h, nil)
	if uploaded := m.saved(m.config.Bucket); err != nil || len(uploaded) != 1 || len(queue.Names()) != 0 {
		t.Errorf("got %v, with %v in the bucket and %v in the queue", err, uploaded, queue.Names())
	}
	if isDone {
		t.Error("the service skips the daily snapshot, although the host has none")
	}
}

func TestOutvotedMemberIsNotBackedUp(t *testing.T) {
	m := newMember(t)
	m.etcd.Write("/a=1")
	must(0, statedir.VerdictFileOf(m.Host.Settings().HistoryDir, m.Disk.ClusterID, 1).Save(divergence.Verdict{Confirmed: m.Disk.MemberID}))
	if outcome, saved := m.tick(), m.saved(m.config.Dir); outcome != "skipped" || len(saved) > 0 {
		t.Errorf("got %q, and the snapshots %v", outcome, saved)
	}
}

func TestProgramGetsNoPlainSnapshot(t *testing.T) {
	for _, encrypts := range []bool{false, true} {
		m, ctx := newMember(t), t.Context()
		m.Parts.Settings.OwnClientURLs = []string{m.etcd.URL()}
		m.config.Program = filepath.Join(t.TempDir(), "upload")
		must(0, os.WriteFile(m.config.Program, []byte("#!/bin/sh\necho \"$1\" >>\"$0.got\"\n"), 0o700))
		if encrypts {
			m.encrypt()
		}

		m.etcd.Write("/a=1")
		h, job := m.Host, m.job()
		own := prepareMember(ctx, h.Settings(), m.Observation(), h.Store)
		saved := must(job.Saver().SaveCopy(ctx, must(runningCopy(h.Client(), nil, own))))
		last := &Last{Job: job, RetryUntil: time.Now().Add(time.Hour), Show: func(snapfile.Snapshot) error { return nil }}
		for name, err := range map[string]error{
			"daily":   job.Upload(ctx, h, m.Observation(), saved, nil),
			"interim": last.Interim(ctx, h),
			"final":   last.Final(ctx, h, m.Observation(), func(context.Context) error { return nil }),
		} {
			if (err == nil) != encrypts {
				t.Errorf("%s, encrypted %t: got %v", name, encrypts, err)
			}
		}

		if got, _ := os.ReadFile(m.config.Program + ".got"); (len(got) > 0) != encrypts || len(m.saved(m.config.Dir)) == 0 {
			t.Errorf("encrypted %t: the program has got %q, and the host has %v", encrypts, got, m.saved(m.config.Dir))
		}
	}
}

func TestTickUploads(t *testing.T) {
	m := newMember(t)
	m.encrypt()
	m.config.Token = fakes3.Start(t).Location("token").String()
	m.tick()
	if all := m.saved(m.config.Token); len(all) != 1 || all[0].Origin != fakekv.ClusterID || len(m.saved(m.config.Dir)) != 0 {
		t.Errorf("the bucket has %+v", all)
	}
}
