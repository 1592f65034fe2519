package life

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
)

// countAndSave counts in a key, and saves the changes after each write. /run/saved has the last revision that a tick
// has saved. The argument is the number of rounds.
const countAndSave = `set -e; eval "$(elastic-etcd client env)"
for round in $(seq $1); do
	count=$(etcdctl get --print-value-only /count)
	revision=$(etcdctl put /count $((count + 1)) -w fields | sed -n 's/"Revision" : //p')
	elastic-etcd snapshot save --frequent | grep 'saved the changes'
	echo $revision >/run/saved.new
	mv /run/saved.new /run/saved
done`

// TestSystemdChangesOfAWriterThatLosesPower cuts the power right after a tick, and among ticks that follow each other
// without a pause. The backups keep what a tick has reported as saved, and the next tick continues them without a
// snapshot.
func TestSystemdChangesOfAWriterThatLosesPower(t *testing.T) {
	need.Programs(t, "a client", "etcdctl")
	f := systemd.NewFleet(t, "/")
	f.UseDisks()
	m := f.Install()
	m.Write("/root/count.sh", countAndSave, 0o600)
	m.Boot()

	const etcdctl = `eval "$(elastic-etcd client env)"; etcdctl `
	stopTimers := systemd.StopTimer("elastic-etcd-frequent") + " && systemctl stop elastic-etcd-maintain.timer"
	f.Shell(m, "elastic-etcd secret new >secret && elastic-etcd setup --secret-file secret --new --hosts "+m.Addr, "0")
	f.Shell(m, stopTimers+" && systemctl start elastic-etcd-maintain.service", "0")
	for i := range 3 {
		f.Shell(m, fmt.Sprintf("head -c 1000000 /dev/urandom | (%s put /ballast/%d)", etcdctl, i), "0")
	}
	for range 2 { // only the size of the first snapshot shows that changes are worth saving
		f.Shell(m, etcdctl+"put /count 0 && elastic-etcd snapshot save --frequent", "0", "saved")
	}

	// etcd stays down after each cut, so that no tick repairs the backups before they are read.
	f.Shell(m, "systemctl disable etcd && sync --file-system /etc /var", "0")
	cuts := []func(){m.Reboot, m.RebootAfterCommit}
	var latest snapfile.Snapshot
	var count string // in the backups
	wantCount := func(flags string) {
		if got := strings.TrimSpace(f.Shell(m, etcdctl+"get --print-value-only /count "+flags, "0")); got != count {
			t.Fatalf("etcd has the count %s, but the backups have %s", got, count)
		}
	}

	for round := range scenario.ByExtent(3, 10) {
		if round > 0 {
			f.Shell(m, "systemctl start etcd && "+stopTimers, "0")
			wantCount(fmt.Sprint("--rev=", latest.Revision))
		}

		f.Shell(m, "sh count.sh 2", "0")
		if round > 0 {
			f.Shell(m, "rm /run/saved && systemd-run --unit=count sh /root/count.sh 100000", "0")
			systemd.RetryScript(m, "test -e /run/saved")
			m.Shell("systemctl is-active count")
		}
		saved, err := strconv.ParseInt(strings.TrimSpace(m.Shell("cat /run/saved")), 10, 64)
		cuts[round%len(cuts)]()

		checked := m.Shell("unset TMPDIR; elastic-etcd snapshot check -o json 2>/tmp/log || true")
		if err != nil || json.Unmarshal([]byte(checked), &latest) != nil || latest.Revision < saved || latest.ChangesAfter == 0 {
			t.Fatalf("want the changes up to revision %d (%v), got %s%s", saved, err, checked, m.Shell("cat /tmp/log"))
		}
		count = m.Shell("unset TMPDIR; elastic-etcd snapshot get --value /count 2>/dev/null")
	}

	f.Shell(m, "elastic-etcd restore --yes "+filepath.Dir(filepath.Dir(latest.File)), "0", fmt.Sprint("revision ", latest.Revision), " ago")
	f.Shell(m, "systemctl start etcd", "0")
	wantCount("")
}
