package trial

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"
)

// fakeSystemd runs the supervisor in this process. Without run, the unit exits at once.
type fakeSystemd struct {
	run        func(context.Context, plan) (string, error)
	properties map[string]godbus.Variant
}

func (*fakeSystemd) GetUnitTypePropertiesContext(context.Context, string, string) (map[string]any, error) {
	return map[string]any{"AmbientCapabilities": uint64(1024), "LimitNOFILE": uint64(77)}, nil
}

func (f *fakeSystemd) StartTransientUnitContext(ctx context.Context, _, _ string, properties []dbus.Property, _ chan<- string) (int, error) {
	f.properties = map[string]godbus.Variant{}
	for _, p := range properties {
		f.properties[p.Name] = p.Value
	}

	if f.run == nil {
		return 0, nil
	}

	fd, err := syscall.Dup(int(f.properties["StandardInputFileDescriptor"].Value().(godbus.UnixFD)))
	if err != nil {
		return 0, err
	}

	go func() {
		stdin := os.NewFile(uintptr(fd), "stdin")
		defer stdin.Close()
		_ = supervise(context.WithoutCancel(ctx), stdin, f.run) // the caller then gets no reply
	}()

	return 0, nil
}

func TestSupervisorRepliesFromASandbox(t *testing.T) {
	systemd := &fakeSystemd{run: func(_ context.Context, p plan) (string, error) {
		return p.Program, fmt.Errorf("capabilities %d", p.Capabilities)
	}}

	got, err := askSupervisor(t.Context(), systemd, startOf(t, "/usr/bin/etcd"), request{Program: "etcd"})
	must(t, err)

	if want := (outcome{Exit: "etcd", Error: "capabilities 1024"}); got != want {
		t.Errorf("outcome = %+v, want %+v", got, want)
	}

	for name, want := range map[string]string{
		"PrivateNetwork":    "true",
		"ProtectSystem":     "strict",
		"ProtectHome":       "read-only",
		"InaccessiblePaths": "[-/real/data/member -/real/wal]",
		"CollectMode":       "inactive-or-failed",
		"RuntimeMaxUSec":    "30000000",
		"KillSignal":        "9",
		"OOMScoreAdjust":    "1000",
		"LimitCORE":         "0",
		"LimitNOFILE":       "77",
	} {
		if got := fmt.Sprint(systemd.properties[name].Value()); got != want {
			t.Errorf("%s = %s, want %s", name, got, want)
		}
	}
}

func TestNoReplyIsNoSuccess(t *testing.T) {
	_, err := askSupervisor(t.Context(), &fakeSystemd{}, Start{}, request{})

	if !strings.Contains(fmt.Sprint(err), "journalctl -u elastic-etcd-trial-") {
		t.Errorf("error = %v, want it to name the unit's log", err)
	}
}

func TestTrialEndsWithItsCaller(t *testing.T) {
	caller, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	ended := make(chan error, 1)
	systemd := &fakeSystemd{run: func(ctx context.Context, _ plan) (string, error) {
		interrupt()
		<-ctx.Done()
		ended <- ctx.Err()
		return "", nil
	}}

	if _, err := askSupervisor(caller, systemd, Start{}, request{}); err == nil {
		t.Error("an interrupted trial has succeeded")
	}

	if cause := <-ended; !errors.Is(cause, context.Canceled) {
		t.Errorf("the trial has ended with %v, want it to be cancelled before its timeout", cause)
	}
}
