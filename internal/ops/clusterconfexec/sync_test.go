package clusterconfexec

import (
	"fmt"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestSyncActsOnAChangeOnce(t *testing.T) {
	for name, c := range map[string]struct {
		values            clusterconf.Values
		leads, timerIsOff bool
		events            string // a restart is that of the snapshot service
	}{
		"an interval":           {values: clusterconf.Values{clusterconf.SnapshotEvery: "5m"}, events: "reload"},
		"a recipient":           {values: clusterconf.Values{clusterconf.Recipient: "age1new"}, events: "restart"},
		"without the timer":     {values: clusterconf.Values{clusterconf.Recipient: "age1new"}, timerIsOff: true},
		"a bucket, as leader":   {values: clusterconf.Values{clusterconf.Bucket: "s3://new"}, leads: true, events: "restart"},
		"a bucket, as follower": {values: clusterconf.Values{clusterconf.Bucket: "s3://new"}},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMember(t)
			if c.leads {
				m.Cluster.Leader = 1
			}

			if !c.timerIsOff {
				m.World.Parts.Settings.Backup.TimerEnabled = time.Now()
			}

			m.put(clusterconf.RecordKey, clusterconf.Record{Cluster: m.Cluster.ID, Generation: 1, Values: c.values}.Sign(m.keys))

			m.sync(SyncOptions{})
			m.sync(SyncOptions{})

			if got := m.Events(); got != c.events {
				t.Errorf("events = %q, want %q", got, c.events)
			}
		})
	}
}

func TestRecordNeedsBothSignaturesDuringARotation(t *testing.T) {
	m := newMember(t)
	next, err := secret.New().CA()
	must(t, err)
	m.World.Parts.Settings.SecretMode = settings.SecretIssues
	m.World.Parts.Settings.CAs = append(m.World.Host.Settings().CAs, next)
	m.put(clusterconf.RecordKey, m.record(1).Sign(m.keys))

	if own := m.sync(SyncOptions{}); own.Exists() {
		t.Errorf("copy = %+v, want none", own)
	}
}

func TestSyncWritesNoKeyDuringAnAlarm(t *testing.T) {
	m := newMember(t)
	m.put(clusterconf.RecordKey, m.record(1).Sign(m.keys))
	m.World.Member(2).Alarms = []string{"NOSPACE"}

	if own := m.sync(SyncOptions{}); own.Generation != 1 {
		t.Errorf("generation of the copy = %d, want 1", own.Generation)
	}
	if report := m.get(clusterconf.ReportKey(1)); report.Revision != 0 {
		t.Errorf("report = %s, want none", report.Value)
	}
}

func TestOwnReportIsCurrent(t *testing.T) {
	m := newMember(t)
	m.put(clusterconf.RecordKey, m.record(1).Sign(m.keys))
	m.sync(SyncOptions{})
	m.Next.Derived = []joiner.Setting{{Flag: "log-level", Value: "warn"}}

	stored, err := m.Read(t.Context(), m.status())
	must(t, err)

	report := stored.Reports[1]
	if got := fmt.Sprint(report.AwaitingRestart()); got != "[ETCD_LOG_LEVEL]" {
		t.Errorf("awaiting a restart = %s, want [ETCD_LOG_LEVEL]", got)
	}

	if got := fmt.Sprint(report.Members); got != "[1 2 3]" {
		t.Errorf("members = %s, want [1 2 3]", got)
	}

	if report.Confirmed {
		t.Error("the report confirms a copy that no other host has confirmed")
	}
}

func TestBackupsAreForgottenOnceAllHostsReport(t *testing.T) {
	m := newMember(t)
	const encrypted = `{"encrypted":true}`
	m.put(backup.HistoryKey, []byte(encrypted))

	for id := joiner.ID(1); id <= 3; id++ {
		m.put(clusterconf.ReportKey(id), clusterconf.Report{Cluster: m.Cluster.ID, Member: id}.Sign(m.keys))

		must(t, ForgetBackups(t.Context(), StoreOf(m.World.Host, m.Cluster), clusterconf.Change{clusterconf.Recipient: ""}))

		if isKept := string(m.get(backup.HistoryKey).Value) == encrypted; isKept != (id < 3) {
			t.Errorf("history kept with %d of 3 reports = %t, want %t", id, isKept, id < 3)
		}
	}
}
