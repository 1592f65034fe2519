package setup

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

var noUnit = generator.State{Load: "not-found", Active: "inactive"}

// ownUnitActions are the actions that setup takes on a host that has nothing but packages of etcd.
var ownUnitActions = []Action{CreateUser, CreateDir, CreateUnit, UsePackages}

// newBareHost returns a host with packages of etcd, and without a unit.
func newBareHost(t *testing.T, minors ...string) *testHost {
	h := newHost(t)
	h.units[etcdUnit] = noUnit
	h.install(minors...)
	return h
}

func (h *testHost) install(minors ...string) {
	for _, minor := range minors {
		h.write(etcdbin.Dir+"/"+minor+"/etcd", "", 0o755)
	}
}

func (h *testHost) RunningEtcds(context.Context) ([]string, error) { return h.etcds, nil }

func (h *testHost) HasUser(string) bool { return h.hasUser }

func (h *testHost) AddUser(_ context.Context, name, _ string) error {
	h.call("add user", name)
	h.hasUser = true
	return nil
}

func (h *testHost) MakeHome(_, dir string) error { return os.MkdirAll(dir, 0o700) }

func (h *testHost) wantProgram(minor string) {
	h.Helper()
	if unit := h.read(ownUnitFile); !strings.Contains(unit, "\nExecStart="+h.root+etcdbin.Dir+"/"+minor+"/etcd\n") || !etcdbin.Of(h.root, etcdUnit).InUse() {
		h.Errorf("the host does not run the package %s:\n%s", minor, unit)
	}
}

func TestOwnUnit(t *testing.T) {
	h := newBareHost(t, "3.5", "3.7")
	want := append(slices.Clone(ownUnitActions), InstallSecret, Write, AllowBootstrap, ScheduleSnapshots, Enable, Enable, Start, Start)
	dry := h.request()
	dry.DryRun = true
	shown, err := h.leavesNoTrace(dry)
	h.must(err)
	h.wantCalls()
	done := h.setUp(h.request(), want...)
	if !slices.Equal(shown.Changes, done.Changes) || shown.Text != done.Text {
		t.Errorf("the dry run shows\n%v\nand the run does\n%v", shown, done)
	}

	h.wantProgram("3.7")
	h.setUp(h.request())

	h.must(etcdbin.Of(h.root, etcdUnit).Forget())
	h.setUp(h.request(), UsePackages, Start)
	h.wantProgram("3.7")
}

func TestUnitOnly(t *testing.T) {
	h := newBareHost(t, "3.6", "3.7")
	request := Request{Flags: confwrite.Flags{"etcd-version": "3.6"}, UnitOnly: true}
	h.setUp(request, ownUnitActions...)
	h.wantCalls("add user etcd", "reload")
	h.wantProgram("3.6")
	h.setUp(request)
	if h.has(confwrite.Path) {
		t.Error("the host has a configuration")
	}
}

func TestNoOwnUnit(t *testing.T) {
	for says, prepare := range map[string]func(*testHost) Request{
		"install the package elastic-etcd-etcd-3.7 or": func(h *testHost) Request {
			h.must(os.RemoveAll(h.root + etcdbin.Dir))
			return h.request()
		},
		"install the package elastic-etcd-etcd-3.5": func(h *testHost) Request { return h.request().with("etcd-version", "3.5") },
		"correct --unit": func(h *testHost) Request {
			h.units["ectd.service"] = noUnit
			return h.request().with("unit", "ectd.service")
		},
		"pass --unit=store.service": func(h *testHost) Request {
			h.etcds = []string{"store.service"}
			return h.request()
		},
		"contains etcd data": func(h *testHost) Request {
			h.runsOn(memberData, "inactive")
			return h.request()
		},
		"a wrong setting": func(h *testHost) Request {
			h.draftErr = exit.Refused(errors.New("a wrong setting"))
			return h.request()
		},
	} {
		t.Run(says, func(t *testing.T) {
			h := newBareHost(t, "3.6")
			_, err := h.leavesNoTrace(prepare(h))
			h.wantError(err, 78, says)
			h.wantCalls()
		})
	}
}

func TestOwnUnitIsRemovedAfterARefusal(t *testing.T) {
	h := newBareHost(t, "3.6")
	h.hostErr = exit.Refused(errors.New("the user cannot read a file"))
	_, err := h.run(h.request())
	h.wantError(err, 78, "cannot read")
	if h.has(ownUnitFile) || etcdbin.Of(h.root, etcdUnit).InUse() || h.units[etcdUnit] != noUnit {
		t.Errorf("the host has\n%s", h.state())
	}
}

func TestNamedMinorStaysOutOfTheFile(t *testing.T) {
	h := newBareHost(t, "3.6")
	h.install("3.5")
	for _, minor := range []string{"3.5", "3.6"} {
		report, err := h.run(h.request().with("etcd-version", minor))
		record, _ := etcdbin.Of(h.root, etcdUnit).Read()
		if err != nil || record.BootstrapWith.String() != minor || strings.Contains(report.Text, "VERSION") {
			t.Errorf("%s: got %v, the record %v, and the file\n%s", minor, err, record, report.Text)
		}
	}
}

// TestUnitOfDistributionStays: setup keeps the distribution's unit. That unit runs etcd from the packages only if its
// own etcd is too old.
func TestUnitOfDistributionStays(t *testing.T) {
	h := newHost(t)
	h.write("/usr/bin/etcd", "", 0o755)
	h.install("3.6")
	h.setUp(h.request(), InstallSecret, Write, AllowBootstrap, AllowPackages, ScheduleSnapshots, Enable, Enable, Start, Start)
	if record, exists := etcdbin.Of(h.root, etcdUnit).Read(); h.has(ownUnitFile) || !exists || record.InUse {
		t.Errorf("the record is %v, and the host has\n%s", record, h.state())
	}
}

func TestChecksKnowThatAPackageReplacesEtcd(t *testing.T) {
	for _, replaces := range []bool{false, true} {
		h := newHost(t)
		h.install("3.7")
		request := h.request()
		if replaces {
			request = request.with("etcd-version", "3.7")
		}
		_, err := h.run(request)
		h.must(err)
		if h.checked.ReplacesEtcd != replaces || h.replacesEtcd != replaces {
			t.Errorf("the checks get %t and %t, want %t", h.checked.ReplacesEtcd, h.replacesEtcd, replaces)
		}
	}
}
