package machine

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/loopdisk"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
)

// ownDisks are the directories that UseDisks puts on disks of their own. They are separate because on ext4 any fsync
// commits the whole journal, so that etcd's syncs below /var would hide a missing one below /etc.
var ownDisks = []string{"etc", "var"}

// UseDisks gives each machine that is installed from now on an ext4 for /etc and another for /var, on loop devices. A
// power cut then loses what was not synced there. The first boot fills them, so Write, Copy and Link cannot reach these
// directories afterwards, and neither can Journal.
func (s *Site) UseDisks() {
	s.t.Helper()
	need.Programs(s.t, "a power cut that loses data", "mkfs.ext4", "losetup")
	if _, err := os.Stat("/dev/loop-control"); err != nil {
		s.t.Skipf("NOT TESTED: a power cut that loses data needs loop devices: %v", err)
	}
	s.usesDisks = true
}

func (m *Machine) image(dir string) string { return filepath.Join(m.disk, dir+".ext4") }

// makeDisks creates the images, which boot.sh mounts. Only the machine's mount namespace has them.
func (m *Machine) makeDisks() error {
	for _, dir := range ownDisks {
		mkfs := exec.Command("mkfs.ext4", "-q", "-b", "4096", "-J", "size=16", "-E", "lazy_journal_init", m.image(dir), "4G")
		if out, err := mkfs.CombinedOutput(); err != nil {
			return fmt.Errorf("make the disk for /%s: %w: %s", dir, err, out)
		}
	}
	return nil
}

// isOnOwnDisk reports whether a path is on a disk that an earlier boot has filled.
func (m *Machine) isOnOwnDisk(path string) bool {
	top, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	_, imageErr := os.Stat(m.image(top))
	_, installedErr := os.Stat(filepath.Join(m.disk, "installed"))
	return imageErr == nil && installedErr == nil
}

// Path returns the path under which the test reaches a file of a running machine.
func (m *Machine) Path(path string) string { return fmt.Sprintf("/proc/%d/root%s", m.pid, path) }

// cutPower kills the machine, and then shuts its disks down. It keeps them open meanwhile, because the kernel would
// otherwise unmount them with the last process, which syncs them.
func (m *Machine) cutPower(journal loopdisk.Journal) error {
	if m.outer == nil || m.pid == 0 || !m.hasDisks {
		m.kill()
		return nil
	}

	var errs []error
	open := map[string]*os.File{}
	for _, dir := range ownDisks {
		f, err := os.Open(m.Path("/" + dir))
		if err == nil {
			open[dir] = f
		} else if !errors.Is(err, fs.ErrNotExist) { // a machine may have turned itself off
			errs = append(errs, err)
		}
	}

	m.kill()
	for dir, f := range open {
		errs = append(errs, loopdisk.Shutdown(f, m.image(dir), journal), f.Close())
	}

	return errors.Join(errs...)
}

// awaitDisksFree waits until the kernel has unmounted the disks of the last boot. mount would reuse their loop devices,
// and so get the file systems that were shut down.
func (m *Machine) awaitDisksFree() error {
	if !m.hasDisks {
		return nil
	}

	return waitFor("the disks of "+m.Name+" to be free", func() error {
		for _, dir := range ownDisks {
			out, err := exec.Command("losetup", "--associated", m.image(dir)).CombinedOutput()
			if err != nil || len(out) > 0 {
				return errors.Join(err, errors.New(string(out)))
			}
		}
		return nil
	})
}

// RebootAfterCommit is like Reboot, but the journals of the disks are committed just before the power fails. So a file
// that was not synced exists afterwards, but is empty.
func (m *Machine) RebootAfterCommit() {
	m.site.t.Helper()
	m.site.must(m.cutPower(loopdisk.JournalCommitted))
	m.Boot()
}
