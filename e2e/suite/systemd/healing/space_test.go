package healing

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const quota = 8_000_000

var smallQuota = fmt.Sprint("ETCD_QUOTA_BACKEND_BYTES=", quota)

// overwrite adds old revisions of one large key that take a tenth of the quota.
func (s *site) overwrite() error {
	const writes = 8
	value := strings.Repeat("x", quota/10/writes)
	for range writes {
		err := s.try(s.Hosts[0], func(ctx context.Context, c *clientv3.Client) error {
			_, err := c.Put(ctx, "/app/large", value)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *site) overwriteUntilAlarm() {
	s.Helper()
	for {
		err := s.overwrite()
		if errors.Is(err, rpctypes.ErrNoSpace) {
			return
		}
		s.must(err)
	}
}

// addKeysUntilAlarm writes small values. Large ones would leave so many free pages that a defragmentation makes room.
func (s *site) addKeysUntilAlarm() {
	s.Helper()
	value := strings.Repeat("x", 700)
	for {
		puts := make([]clientv3.Op, 64)
		for i := range puts {
			puts[i] = clientv3.OpPut("/app/keys/"+rand.Text(), value)
		}

		_, err := s.clients[s.Hosts[0]].Txn(s.Context()).Then(puts...).Commit()
		if errors.Is(err, rpctypes.ErrNoSpace) {
			return
		}
		s.must(err)
	}
}

func (s *site) tryWrite() error {
	return s.try(s.Hosts[0], func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Put(ctx, "/app/new", "")
		return err
	})
}

// awaitEndOfAlarm runs the timers of all hosts at once, because each run waits for the turn of its member. A host reports
// its part in the first run that begins after the alarm.
func (s *site) awaitEndOfAlarm() {
	s.Helper()
	s.Hosts[0].WaitFor("a write", maintenance, func() error {
		for _, m := range s.Hosts {
			m.Run("systemctl", "start", "--no-block", maintenance)
		}
		return s.tryWrite()
	})
	s.runTimers()
	s.runTimers()
}

// writeHistory returns a revision at which key had the value "earlier", which it no longer has.
func (s *site) writeHistory() int64 {
	revision := s.put(s.Hosts[0], key, "earlier")
	s.put(s.Hosts[0], key, "later")
	return revision
}

func (s *site) isCompacted(revision int64) (compacted bool) {
	s.Helper()
	s.await(s.Hosts[0], "a read of an old revision", func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Get(ctx, key, clientv3.WithRev(revision))
		if compacted = errors.Is(err, rpctypes.ErrCompacted); compacted {
			return nil
		}
		return err
	})
	return compacted
}

// wantOnlyInBackup checks that etcd has discarded a revision from writeHistory, and that a host's backups have it.
func (s *site) wantOnlyInBackup(revision int64) {
	s.Helper()
	if !s.isCompacted(revision) {
		s.Errorf("etcd still has revision %d", revision)
	}
	s.wantValue("later", s.Hosts...)

	var found string
	for _, m := range s.Hosts {
		found += m.Shell(fmt.Sprintf("elastic-etcd snapshot get --at=%d %s 2>&1 || true", revision, key))
	}
	s.WantContains("\n"+found, "\nearlier\n")
}

// wantAlarmStays checks that the timers neither clear the alarm nor discard a revision.
func (s *site) wantAlarmStays(revision int64) {
	s.Helper()
	s.wantNoRestart(s.Hosts...)
	if err := s.tryWrite(); !errors.Is(err, rpctypes.ErrNoSpace) {
		s.Errorf("a write returns %v, want %v", err, rpctypes.ErrNoSpace)
	}
	if s.isCompacted(revision) {
		s.Errorf("revision %d was discarded", revision)
	}
}

// TestHealingOfFullDatabase fills the database with old revisions between two runs of the timers, and then with keys.
func TestHealingOfFullDatabase(t *testing.T) {
	s := newSite(t).setUp(smallQuota)
	revision := s.writeHistory()
	s.overwriteUntilAlarm()
	s.awaitEndOfAlarm()
	s.wantOnlyInBackup(revision)
	s.wantReported(s.Hosts[2], "space-freed")

	revision = s.writeHistory()
	s.addKeysUntilAlarm()
	s.wantAlarmStays(revision)
}

// TestHealingBeforeTheAlarm writes a tenth of the quota between two runs of the timers. No write may fail.
func TestHealingBeforeTheAlarm(t *testing.T) {
	s := newSite(t).setUp(smallQuota)
	revision := s.writeHistory()
	for range 22 { // needs more than one compaction
		s.must(s.overwrite())
		s.runTimers()
	}
	s.wantOnlyInBackup(revision)
	s.wantReported(s.Hosts[2], "compacted-early")
}

// TestHealingObeysRetention keeps the history that the operator has asked for, until writes fail.
func TestHealingObeysRetention(t *testing.T) {
	s := newSite(t).setUp(smallQuota, "ETCD_AUTO_COMPACTION_RETENTION=10h")
	revision := s.writeHistory()
	for range 7 {
		s.must(s.overwrite())
	}
	s.Hosts[0].WaitFor("a database that the default retention would compact", "etcd.service", func() error {
		s.put(s.Hosts[0], "/app/large", strings.Repeat("x", quota/100))
		if inUse := s.statusOf(s.Hosts[0]).DbSizeInUse; inUse < quota*3/4 {
			return fmt.Errorf("%d bytes are in use", inUse)
		}
		return nil
	})
	s.wantNoRestart(s.Hosts...)
	if s.isCompacted(revision) {
		t.Fatalf("revision %d was discarded before the alarm", revision)
	}

	s.overwriteUntilAlarm()
	s.awaitEndOfAlarm()
	s.wantOnlyInBackup(revision)
}

// TestNoHealingWithoutCompaction fills a database whose operator has turned compaction off.
func TestNoHealingWithoutCompaction(t *testing.T) {
	s := newSite(t).setUp(smallQuota, "ETCD_AUTO_COMPACTION_RETENTION=0")
	revision := s.writeHistory()
	s.overwriteUntilAlarm()
	s.wantAlarmStays(revision)
}
