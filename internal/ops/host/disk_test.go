package host

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

// startsEtcd locks the database, like an etcd that starts after the decision. The function exit unlocks it.
func startsEtcd(t *testing.T, dir string) (exit func()) {
	t.Helper()
	f, err := os.Open(filepath.Join(dir, "member", "snap", "db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}
	return func() { _ = syscall.Flock(int(f.Fd()), syscall.LOCK_UN) }
}

func makes(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		if err := os.MkdirAll(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
}

// TestDiskUnderneath: the disk changes between the decision and the step. A temporary error is retried, and any other
// is refused with a hint. No data is moved in either case.
func TestDiskUnderneath(t *testing.T) {
	for _, c := range []struct {
		name   string
		step   joiner.Step
		change func(dir string)
		hint   string // "" if the step is retried
	}{
		{"an etcd starts on the data", joiner.StepArchive, func(dir string) { startsEtcd(t, dir) }, ""},
		{"there are three archives", joiner.StepArchive, func(dir string) {
			for daysAgo := range 3 {
				makes(t, dir, time.Now().AddDate(0, 0, -1-daysAgo).Format("member.removed-20060102T150405Z"))
			}
		}, "archives"},
		{"member becomes a link", joiner.StepRecord, func(dir string) {
			member := filepath.Join(dir, "member")
			if err := errors.Join(os.Rename(member, dir+"-elsewhere"), os.Symlink(dir+"-elsewhere", member)); err != nil {
				t.Fatal(err)
			}
		}, "-wal-dir"},
		{"the data dir becomes a file", joiner.StepRecord, func(dir string) {
			if err := errors.Join(os.Rename(dir, dir+"-elsewhere"), os.WriteFile(dir, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
		}, "writable"},
	} {
		h, _, _ := actor(t)
		h.Settings.Policy.DataDir, _ = damagedDir(t)
		c.change(h.Settings.Policy.DataDir)
		before := pathsIn(t, filepath.Dir(h.Settings.Policy.DataDir))
		err := h.Do(t.Context(), decided(c.step))
		var refusal *joiner.Refusal
		if refused := errors.As(err, &refusal); err == nil || refused != (c.hint != "") || refused && !strings.Contains(refusal.Hint, c.hint) {
			t.Errorf("%s: %v, %+v", c.name, err, refusal)
		}
		if after := pathsIn(t, filepath.Dir(h.Settings.Policy.DataDir)); strings.Join(before, "\n") != strings.Join(after, "\n") {
			t.Errorf("%s: there were %q, and are %q", c.name, before, after)
		}
	}
}

// full is a discovery service that neither accepts nor deletes registrations.
type full struct{ discovery.Source }

func (full) Register(context.Context, joiner.Entry) error { return errors.New("no room") }

// TestRegistrationFails: a registration is recorded on disk only if the discovery service has acknowledged it. A failed
// registration is not fatal for a running member.
func TestRegistrationFails(t *testing.T) {
	h, sent, text := actor(t)
	h.Sources = discovery.Several{Bootstrapping: full{}}
	if err := h.Do(t.Context(), decided(joiner.StepRecord)); err != nil {
		t.Fatal(err)
	}

	if err := h.Do(t.Context(), decided(joiner.StepRegister)); err == nil || !strings.Contains(err.Error(), "no room") {
		t.Errorf("register: %v", err)
	}

	if d, err := datadir.Read(h.Settings.Policy.DataDir, ""); err != nil || d.Record == nil || d.Record.Registered {
		t.Errorf("%+v, %v", d.Record, err)
	}

	if err := h.Do(t.Context(), decided(joiner.StepRemove)); err != nil || len(sent.list) != 1 {
		t.Errorf("remove: %v, sent %q", err, sent.list)
	}

	h.host.RegisterMember(t.Context(), decided(joiner.StepEmit))
	if !strings.Contains(text.String(), "no room") {
		t.Errorf("logged %s", text)
	}
}

// TestFinal: temporary errors are retried (exit status 75), and all others need an operator (78).
func TestFinal(t *testing.T) {
	var refusal *joiner.Refusal
	for _, passing := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EIO} {
		if err := refuseUnlessTemporary(fmt.Errorf("write founder record: %w", passing), "hint"); err == nil || errors.As(err, &refusal) {
			t.Errorf("%v: %v is final", passing, err)
		}
	}
	if err := refuseUnlessTemporary(syscall.EROFS, "hint"); !errors.As(err, &refusal) || refusal.Hint != "hint" {
		t.Errorf("a read-only disk: %v", err)
	}
	if err := refuseUnlessTemporary(nil, "hint"); err != nil {
		t.Errorf("no error: %v", err)
	}
}

func TestRecordOverLink(t *testing.T) {
	dir := t.TempDir()
	if err := os.Symlink(t.TempDir(), filepath.Join(dir, "member")); err != nil {
		t.Fatal(err)
	}

	h := newRig(t, settings.Settings{Policy: joiner.Policy{DataDir: dir}}, logrus.New())
	err := h.writeBootstrapRecord(joiner.Plan{Entry: &joiner.Entry{Key: "1"}})
	var refusal *joiner.Refusal
	if !errors.Is(err, datadir.ErrLink) || !errors.As(err, &refusal) || !strings.Contains(refusal.Hint, "-wal-dir") || refusal.HintFlags != "data-dir wal-dir" {
		t.Errorf("got %v", err)
	}

	if hint := readRefusal(err).Hint; !strings.Contains(hint, "chown -h root LINK") {
		t.Errorf("hint %q", hint)
	}
}

// TestRepairArchive: after its data is archived, the host still has a record that etcd has run on it, so it does not
// bootstrap a cluster.
func TestRepairArchive(t *testing.T) {
	for _, c := range []struct {
		reason joiner.Reason
		record bool
		token  string
		says   string
	}{
		{joiner.Repair, true, "a token", "the data of this host"},
		{joiner.Repair, true, "", "the data of this host"},
		{joiner.DataRemoved, true, "a token", "the data of the removed member"},
		{joiner.DataRemoved, false, "a token", "the data of the removed member"},
	} {
		dir, _ := damagedDir(t)
		var text bytes.Buffer
		log := logrus.New()
		log.Out = &text
		h := newRig(t, settings.Settings{Policy: joiner.Policy{DataDir: dir}}, log)
		h.seen.Discovery.Token, h.seen.Disk.MemberID = c.token, 7
		if err := h.host.Archive(t.Context(), joiner.Plan{Reason: c.reason, RecordRun: c.record}, h.seen); err != nil {
			t.Fatal(err)
		}
		d, err := datadir.Read(dir, "")
		if err != nil || d.State != joiner.DiskFresh || len(d.Archives) != 1 || (d.Record != nil) != c.record || c.record && !cmp.Equal(*d.Record, joiner.BootstrapRecord{Token: c.token, MemberID: 7, Spent: true}) {
			t.Errorf("%t, %q: %+v, %v", c.record, c.token, d, err)
		}
		if !strings.Contains(text.String(), "archived "+c.says+" as ") {
			t.Errorf("%t: logged %s", c.record, text.String())
		}
	}
}

// TestDeniedData: status continues if the user cannot read the data directory. The other commands, and status
// --can-stop, fail.
func TestDeniedData(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("SKIPPED: root becomes another user for this")
	}

	dir := t.TempDir()
	asNobody(func() {
		for _, goesOn := range []bool{true, false} {
			h := newRig(t, settings.Settings{SkipsDeniedData: goesOn, Policy: joiner.Policy{DataDir: filepath.Join(dir, "data")}}, logrus.New())
			d, err := h.host.ReadDisk()
			if said := fmt.Sprint(d.Unread, err); (err == nil) != goesOn || !strings.Contains(said, "denied: run this command with sudo") {
				t.Errorf("goes on %t: %+v, %v", goesOn, d, err)
			}
		}
	})
}

// asNobody runs f as another user, in a thread that exits when f returns.
func asNobody(f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		syscall.RawSyscall(syscall.SYS_SETRESUID, ^uintptr(0), 65534, ^uintptr(0))
		f()
	}()
	<-done
}

// TestUnitIsNotStopped: leave stops the unit only if the unit's own data shows the
// removal.
func TestUnitIsNotStopped(t *testing.T) {
	dir, _ := damagedDir(t)
	for _, c := range []struct{ unit, ours, says string }{
		{"", t.TempDir(), "has no member data"},
		{"", dir, "has no member data"},
		{"/var/lib/etcd", dir, `its data directory is "/var/lib/etcd"`},
	} {
		unit := generator.Unit{Command: []string{"/usr/bin/etcd", "--data-dir=" + c.unit}, MainPID: 1}
		err := awaitRemoval(t.Context(), &datadir.Reader{}, joiner.Policy{DataDir: c.ours}, etcdunit.Of(unit))
		if err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%q, %q: %v, want %s", c.unit, c.ours, err, c.says)
		}
	}
}

func TestAddToASuccessorSpendsTheBootstrapRecord(t *testing.T) {
	for _, successor := range []bool{false, true} {
		h, _, _ := actor(t)
		dir := t.TempDir()
		h.Settings.Policy.DataDir = dir
		if err := datadir.WriteRecord(dir, "", joiner.BootstrapRecord{Token: "a token", MemberID: 7}); err != nil {
			t.Fatal(err)
		}
		if err := h.Do(t.Context(), joiner.Plan{Step: joiner.StepAdd, Learner: true, RecordRun: successor}); err != nil {
			t.Fatal(err)
		}
		if d, err := datadir.Read(dir, ""); err != nil || d.Record.Spent != successor {
			t.Errorf("successor: %t; the record is %+v (%v)", successor, d.Record, err)
		}
	}
}
