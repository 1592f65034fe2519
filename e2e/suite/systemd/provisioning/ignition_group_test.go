package provisioning

import (
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestIgnitionGroup boots a group from contrib's short file for Flatcar, which merges the rest from a release.
func TestIgnitionGroup(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	g := newGroup(f, "ignition/flatcar-merge.bu", 2)
	last, other := flatcar(f, g.disk), flatcar(f, g.disk)
	for _, m := range []*machine.Machine{last, other} {
		g.bucket.GiveKeys(m)
		m.Boot()
	}
	waitMember(last)
	waitMember(other)
	g.wantBehaviour("etcd-member.service", last, other)
}

// group is a fleet whose hosts boot from one of the short Butane files, with the token in a bucket.
type group struct {
	*systemd.Fleet
	bucket              *systemd.Bucket
	token, disk, secret string
	identity            string // the file with the key that decrypts the snapshots
}

func newGroup(f *systemd.Fleet, file string, size int) group {
	f.Helper()
	need.Programs(f, "the upload of encrypted snapshots", "age-keygen")
	g := group{Fleet: f, bucket: f.ServeBucket()}
	g.token = g.bucket.NewToken(f.Discovery, size)
	dir, secret := withSecret(f)
	g.secret, g.identity = secret, dir+"/etcd-backup.key"
	f.RunLocal("age-keygen", "-o", g.identity)
	recipient := strings.TrimSpace(f.Pipe(os.DevNull, dir, "age-keygen", "-y", g.identity))
	g.disk = f.Ignite(dir, strings.ReplaceAll(example(f, file, g.token), "@SNAPSHOT_RECIPIENT@", recipient))
	return g
}

// wantBehaviour checks what docs/group.md promises, on a cluster of two: the hosts pass the health check, a host that
// powers off leaves the cluster, and the last voter uploads an encrypted snapshot.
func (g group) wantBehaviour(unit string, last, other *machine.Machine) {
	g.Helper()
	wantVoters(last, 2)
	last.Run("curl", "-fsS", "http://"+other.Addr+":2381/readyz?exclude=linearizable_read&exclude=data_corruption")
	if restarts := systemd.UnitProperty(other, unit, "RestartForceExitStatus"); restarts != "0" {
		g.Errorf("%s has RestartForceExitStatus=%s, so an evicted member stays down", unit, restarts)
	}

	other.Run("systemctl", "poweroff", "--no-block")
	other.WaitOff()
	wantVoters(last, 1)

	// With the timers stopped, only the power-off can upload another snapshot.
	last.Shell("systemctl disable --now elastic-etcd-maintain.timer elastic-etcd-snapshot.timer\n" +
		"systemctl stop elastic-etcd-maintain.service elastic-etcd-frequent.timer elastic-etcd-frequent.service\n" +
		"systemctl start elastic-etcd-snapshot.service || ! journalctl -u elastic-etcd-snapshot.service")
	before := g.bucket.Snapshots()
	last.Run("systemctl", "poweroff", "--no-block")
	last.WaitOff()
	if after := g.bucket.Snapshots(); len(before) == 0 || len(after) <= len(before) {
		g.Fatalf("the bucket had the snapshots %q before the power-off, and has %q after it", before, after)
	}

	last.Copy(g.identity, "/root/etcd-backup.key")
	last.Boot()
	last.Shell("chmod 600 /root/etcd-backup.key && TMPDIR=/tmp elastic-etcd snapshot check --identity /root/etcd-backup.key '" + g.token + "'")
}
