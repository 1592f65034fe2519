package setup

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/unitcopy"
)

// hasOnlyBinary takes the package's units away from a host.
func hasOnlyBinary(h *testHost, _ *Request) {
	h.program = "/opt/bin/elastic-etcd"
	h.write(h.program, "", 0o755)
	h.units[timer] = noUnit
	h.units[snapshotTimer] = noUnit
}

func getsPackageLater(h *testHost, r *Request) {
	hasOnlyBinary(h, r)
	_, err := h.run(*r)
	h.must(err)
	h.write("/usr/lib/systemd/system/"+timer, "", 0o644)
}

func TestLoneBinaryGetsTimers(t *testing.T) {
	h := newHost(t)
	req := h.request()
	hasOnlyBinary(h, &req)
	_, err := h.run(req)
	h.must(err)

	for _, unit := range []string{timer, snapshotTimer} {
		if state := h.units[unit]; state.Active != "active" {
			t.Errorf("%s is %+v", unit, state)
		}
	}

	h.setUp(req)
}

func TestUpdateOfUnitsDoesNotRestartEtcd(t *testing.T) {
	h := newHost(t)
	req := h.request()
	hasOnlyBinary(h, &req)
	_, err := h.run(req)
	h.must(err)

	h.must(unitcopy.Remove(h.root, unitcopy.Dir+"/elastic-etcd-hold.service"))
	h.setUp(req, InstallUnit)
	h.wantCalls("reload")
}
