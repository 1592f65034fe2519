package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// earlierRings are copies of a ring's directory. Choosing their states with --at would measure more than a usual restore,
// because a host without data then rebuilds the latest backup too.
type earlierRings struct {
	snapshotAlone, halfAWeek string
	revision                 int64 // the last one in halfAWeek
}

func (f *frequent) copyOf(ring *ringPlace) (dir string) {
	dir = f.TempDir()
	f.must(os.CopyFS(dir, os.DirFS(ring.store.Location(""))))
	return dir
}

// restoreCost is the time until etcd serves the restored data, and the processor time of both programs.
type restoreCost struct{ took, used time.Duration }

func (f *frequent) measureRestore(aWeek *ringPlace, earlier earlierRings) {
	f.host.Kill()
	identity, plain := "--identity="+f.keyFile, filepath.Join(f.TempDir(), "plain.db")
	f.waitForSuccess(f.start("snapshot", "check", identity, "--write="+plain, earlier.snapshotAlone))

	report := func(what string, c restoreCost, beside string, other restoreCost) {
		row(f.B, what+", until etcd serves", short(c.took), fmt.Sprintf("%.2f × %s", c.took.Seconds()/other.took.Seconds(), beside))
		row(f.B, "its processor time", short(c.used), fmt.Sprintf("%.2f × %s", c.used.Seconds()/other.used.Seconds(), beside))
	}

	what, rebuilt := "restore of "+f.name+" with half a week of changes", f.restoreUntilServing(identity, earlier.halfAWeek)
	report(what, rebuilt, "a plain file", f.restoreUntilServing(plain))
	report(what, rebuilt, "the frequent snapshot alone", f.restoreUntilServing(identity, earlier.snapshotAlone))

	rewound := f.restoreUntilServing(identity, fmt.Sprint("--at=", earlier.revision), aWeek.store.Location(""))
	report("the same moment with `--at`, half a week later", rewound, "that restore", rebuilt)
}

// restoreUntilServing restores on a host without data.
func (f *frequent) restoreUntilServing(args ...string) (c restoreCost) {
	f.must(os.RemoveAll(f.host.DataDir))
	syscall.Sync()

	c.used = processorTime(func() {
		c.took = timed(func() {
			f.waitForSuccess(f.start(append([]string{"restore"}, args...)...))
			f.serve(f.host.IdentityFlags()...)
		})
		f.host.Kill()
	})
	return c
}
