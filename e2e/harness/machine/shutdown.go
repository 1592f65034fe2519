package machine

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

// systemd(1) starts poweroff.target on SIGRTMIN+4 and reboot.target on SIGRTMIN+5, as systemctl does.
const (
	sigRTMin    = syscall.Signal(34)
	sigPowerOff = sigRTMin + 4
	sigReboot   = sigRTMin + 5
)

// PressPowerButton begins a clean power-off, as a cloud does to terminate a host. WaitOff waits until it is complete.
func (m *Machine) PressPowerButton() {
	m.site.t.Helper()
	m.site.must(m.signal(sigPowerOff))
}

// RebootCleanly lets systemd stop all units for a reboot, and boots the machine again.
func (m *Machine) RebootCleanly() {
	m.site.t.Helper()
	m.site.must(m.signal(sigReboot))
	m.WaitOff()
	m.Boot()
}

func (m *Machine) signal(signal syscall.Signal) error {
	if m.outer == nil || m.pid == 0 {
		return errors.New(m.Name + " is off")
	}
	return syscall.Kill(m.pid, signal)
}

// KeepJournal makes a machine that is off write its journal to the disk, where Journal reads it.
func (m *Machine) KeepJournal() {
	m.site.t.Helper()
	const flush = "/systemd/system/systemd-journal-flush.service"
	unit, err := os.ReadFile(filepath.Join(m.site.lower, "lib", flush))
	m.site.must(err)
	m.Write("/etc"+flush, string(unit), 0o644) // takes precedence over the mask in /run
	m.Write("/etc/systemd/journald.conf.d/zz-keep.conf", "[Journal]\nStorage=persistent\n", 0o644)
}

// Journal runs journalctl on the disk of a machine, which may be on or off. It needs KeepJournal.
func (m *Machine) Journal(args ...string) string {
	args = append([]string{"--no-pager", "--quiet", "--directory", filepath.Join(m.disk, "upper/var/log/journal")}, args...)
	out, _ := exec.Command("journalctl", args...).CombinedOutput() // it fails if nothing matches
	return string(out)
}
