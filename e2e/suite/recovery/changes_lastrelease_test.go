//go:build long

package recovery

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
)

// TestLastReleaseTakesTurns: a host of the last release continues the same chain of changes.
func TestLastReleaseTakesTurns(t *testing.T) {
	binary := need.LastRelease(t)
	slots.Parallel(t)

	t.Run("one host is upgraded and downgraded", func(t *testing.T) {
		s := scenario.New(t, 1)
		o := newDirectoryOracle(s, s.Lab.Hosts(1, etcds.Usual()), 0)
		sharedRing{o, o.host, binary, func() {}}.takeTurns()
	})

	t.Run("two hosts share a bucket", func(t *testing.T) {
		s := newBucketBackup(t, 2, etcds.Usual())
		sharedRing{newBucketOracle(s, 0), s.Hosts[1], binary, s.expireClaim}.takeTurns()
	})
}

type sharedRing struct {
	*changesOracle
	old         *cluster.Host
	oldBinary   string
	expireClaim func()
}

func (r sharedRing) takeTurns() {
	r.fill()
	r.maintain(r.host)
	r.asOldRelease(func() {
		r.maintain(r.old)
		r.tick(tickSaved)
		r.writeAndSnapshot()
		r.writeAndSave()
	})

	for _, user := range []string{"first", "second"} {
		r.expireClaim()
		r.writeAndSave()
		r.wantOldReleaseToRead(r.revision())

		_, err := r.client.UserAdd(r.Context(), user, "password")
		r.failOn(err)
		r.writeAndSnapshot()
		r.writeAndSave()

		r.expireClaim()
		r.asOldRelease(func() { r.writeAndSave() })
		r.wantOldReleaseToRead(r.revision())
	}

	r.compare(r.moments...)
}

func (r sharedRing) asOldRelease(do func()) {
	host := r.host
	r.host, r.binary = r.old, r.oldBinary
	do()
	r.host, r.binary = host, ""
}

// writeAndSnapshot is for a tick that cannot save only the changes: the second of a timeline, or one after a change of the users.
func (r sharedRing) writeAndSnapshot() {
	r.Helper()
	before := r.revision()
	r.write()
	r.do(clientv3.OpPut("/last", "write"))
	r.recordAfter(before)
	r.tick(tickSaved)
}

// read runs a command that reads the backups. It must not complain about a file.
func (r sharedRing) read(args ...string) cluster.Result {
	r.Helper()
	result := r.succeed(r.old, slices.Concat(args, r.identityFlags)...)
	r.wantNoDamage(result)
	return result
}

func (r sharedRing) wantOldReleaseToRead(revision int64) {
	r.Helper()
	r.asOldRelease(func() {
		var latest snapfile.Snapshot
		r.failOn(json.Unmarshal([]byte(r.read("snapshot", "check", "-o=json").Stdout), &latest))
		if latest.Revision != revision {
			r.Errorf("the older release finds revision %d, want %d", latest.Revision, revision)
		}

		for _, command := range []string{"get", "log"} {
			if got := r.read("snapshot", command, "/last"); !strings.Contains(got.Stdout, "/last") {
				r.Errorf("snapshot %s lacks the key: %s", command, got)
			}
		}

		r.wantNoDamage(r.succeed(r.old, "snapshot", "list"))
		r.wantNoDamage(r.succeed(r.old, "snapshot", "prune", r.location))
		if status := r.run(r.old, "status"); !strings.Contains(status.Stdout, "Restorable") {
			r.Errorf("status shows no window: %s", status)
		}
		if doctor := r.run(r.old, "doctor"); doctor.Stdout == "" || strings.Contains(doctor.Stdout, "frequent") {
			r.Errorf("doctor fails, or finds fault with the ring: %s", doctor)
		}
	})
}
