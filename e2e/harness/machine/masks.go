package machine

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// masked lists the services of a distribution that a test machine does not need. Each would cost several
// processes at every boot.
const masked = `
console-getty kmod-static-nodes ldconfig systemd-battery-check systemd-binfmt systemd-boot-update
systemd-firstboot systemd-hwdb-update systemd-journal-catalog-update systemd-journal-flush
systemd-logind systemd-machine-id-commit systemd-modules-load systemd-networkd
systemd-networkd-wait-online systemd-pcrphase systemd-pcrphase-sysinit systemd-random-seed
systemd-repart systemd-resolved systemd-sysctl systemd-sysusers systemd-timesyncd
systemd-tmpfiles-clean systemd-tpm2-setup systemd-tpm2-setup-early systemd-udev-load-credentials
systemd-udev-trigger systemd-udevd systemd-update-done systemd-update-utmp
systemd-update-utmp-runlevel systemd-user-sessions`

// mask creates the files that a boot copies to /run/systemd: links that disable the masked services and the
// distribution's generators, which would run at each reload. The generator for init scripts stays enabled.
func (s *Site) mask() error {
	var errs []error
	for unit := range strings.FieldsSeq(masked) {
		errs = append(errs, s.disable("system", unit+".service"))
	}
	generators, err := filepath.Glob(filepath.Join(s.lower, "usr/lib/systemd/system-generators/*"))
	older, err2 := filepath.Glob(filepath.Join(s.lower, "lib/systemd/system-generators/*"))
	for _, path := range append(generators, older...) {
		if name := filepath.Base(path); name != "systemd-sysv-generator" {
			errs = append(errs, s.disable("system-generators", name))
		}
	}
	return errors.Join(append(errs, err, err2)...)
}

func (s *Site) disable(kind, name string) error {
	dir := filepath.Join(s.dir, "masks", kind)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	err := os.Symlink("/dev/null", filepath.Join(dir, name))
	if errors.Is(err, os.ErrExist) { // /lib is a link to /usr/lib
		return nil
	}
	return err
}
