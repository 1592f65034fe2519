package setup

import (
	"testing"

	"github.com/sttts/elastic-etcd/generator"
)

func TestSetsUpWithoutAnAddress(t *testing.T) {
	h := newHost(t)
	h.awaited = "this host has no address"
	report := h.setUp(h.request(), InstallSecret, Write, AllowBootstrap, ScheduleSnapshots, Enable, Enable, Start, Start)
	if report.Member != nil || len(report.Warnings) != 1 || !warns(report, h.awaited) {
		t.Errorf("the report shows a placeholder, or not what is missing: %+v", report)
	}
}

// A placeholder address differs from the address in the data, but that is no reason to archive the data.
func TestPlaceholderLeavesTheData(t *testing.T) {
	h := newHost(t)
	h.setUpInitialMember()
	h.runsOn(unformedData, "activating")
	h.awaited = "this host has no address"
	h.setUp(h.request())
}

func TestWaitsForTheUnitThatAwaitsTheDisk(t *testing.T) {
	for name, c := range map[string]struct {
		etcd, disk string
		want       bool
	}{
		"the mount has failed": {"inactive", "active", false},
		"the disk has come":    {"activating", "inactive", false},
		"etcd was refused":     {"failed", "inactive", true},
	} {
		h := newHost(t)
		h.units[etcdUnit], h.units[generator.DiskUnit(etcdUnit)] = generator.State{Active: c.etcd}, generator.State{Active: c.disk}
		if got := staysDown(t.Context(), h, etcdUnit); got != c.want {
			t.Errorf("%s: stays down: %t", name, got)
		}
	}
}
