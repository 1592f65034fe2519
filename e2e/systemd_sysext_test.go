package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/machine"
	"github.com/sttts/elastic-etcd/e2e/need"
)

// TestSystemdExtensions runs etcd from images for systemd-sysext, on a host that gets them
// in three ways. At boot they are merged after the generators have run, so etcd must stay
// down until elastic-etcd has configured it.
func TestSystemdExtensions(t *testing.T) {
	root := machine.Root(t, "trixie")
	f := newFleet(t, root)
	images := f.extensions()
	f.copied(images)
	f.ignited(images)
	if _, err := os.Stat(root + "/usr/lib/systemd/systemd-sysupdate"); err != nil {
		t.Skipf("systemd-sysupdate is NOT TESTED: %s is from an earlier version: remove it, and run make rootfs", root)
	}
	f.updated(images)
}

// copied boots a host with the image of etcd alone, then with both.
func (f *fleet) copied(images string) {
	f.Helper()
	m := f.extensible()
	m.Copy(f.only(images+"/etcd-*.raw"), "/var/lib/extensions/etcd.raw")
	m.Boot()
	if _, err := m.Try("systemctl", "start", "etcd.service"); err == nil || show(m, "ActiveState") != "failed" {
		f.Errorf("the start of etcd without elastic-etcd ends with %v, and the unit is %s", err, show(m, "ActiveState"))
	}
	f.staysDown(m, "elastic-etcd has not configured it")

	m.PowerOff()
	m.Copy(f.only(images+"/elastic-etcd-*.raw"), "/var/lib/extensions/elastic-etcd.raw")
	m.Boot()
	waitActive(m)
	f.writeKey(m)
	f.refreshKeepsEtcd(m)
}

// ignited boots a host with the disk that Ignition creates from contrib's file.
func (f *fleet) ignited(images string) {
	f.Helper()
	text, err := os.ReadFile(images + "/flatcar-sysext.bu")
	if err != nil {
		f.Fatal(err)
	}
	dir, secret := f.withSecret()
	disk := f.ignite(dir, strings.NewReplacer("@DISCOVERY_URL@", f.token(1), imagesURL, "https://packages.example.org").Replace(string(text)), images)
	m := f.extensible()
	f.hasFlatcarUser(m, machine.Root(f, "trixie"))
	m.CopyTree(disk)
	m.Boot()
	waitActive(m)
	m.WaitFor("the unit that delays a shutdown", "elastic-etcd-hold.service", func() error {
		_, err := m.Try("systemctl", "is-active", "elastic-etcd-hold.service")
		return err
	})
	f.wantWhatSecretGives(m, hostTLSDir, secret)
	f.wantResultOfSetup(m, "etcd.service")
}

// updated installs the images with the commands of docs/provisioning.md. With forged checksums
// it installs nothing.
func (f *fleet) updated(images string) {
	f.Helper()
	m := f.extensible()
	m.CopyTree(f.served(images))
	m.Boot()
	m.Shell("cp /srv/extensions/SHA256SUMS /srv && echo >>/srv/extensions/SHA256SUMS")
	f.typed(m, sysupdate, "1", "verification")
	m.Shell("cp /srv/SHA256SUMS /srv/extensions")
	f.typed(m, sysupdate, "0", "")
	if !f.Failed() {
		waitActive(m)
	}
}

// imagesURL is where the hosts find the images.
const imagesURL = "file:///srv/extensions"

// sysupdate is in docs/provisioning.md.
const sysupdate = `mkdir -p /var/lib/extensions
PATH=$PATH:/usr/lib/systemd
systemd-sysupdate update -C elastic-etcd && systemd-sysupdate update -C etcd && systemctl enable systemd-sysext && systemctl restart systemd-sysext && systemctl enable --now etcd`

// served creates the disk of a host that is prepared for systemd-sysupdate.
func (f *fleet) served(images string) string {
	f.Helper()
	disk := f.TempDir()
	for from, to := range map[string]string{
		".":                     "/srv/extensions",
		"import-pubring.gpg":    "/etc/systemd/import-pubring.gpg",
		"elastic-etcd.transfer": "/etc/sysupdate.elastic-etcd.d/elastic-etcd.transfer",
		"etcd.transfer":         "/etc/sysupdate.etcd.d/etcd.transfer",
	} {
		f.command("mkdir", "-p", filepath.Dir(disk+to))
		f.command("cp", "-r", filepath.Join(images, from), disk+to)
	}
	return disk
}

// extensions builds the images with the programs of the tests. It returns their directory.
func (f *fleet) extensions() string {
	f.Helper()
	need.Programs(f, "an image for systemd-sysext", "mksquashfs", "gpg")
	dir := f.TempDir()
	f.command("ln", "-s", f.elastic, dir+"/elastic-etcd-v1.0.0-linux-amd64")
	env := []string{"DIST=" + dir, "VERSION=v1.0.0", "ARCHES=amd64", "LEVEL=1", "ETCD=" + filepath.Dir(f.etcd)}
	f.command("env", append(env, "GPG_KEY=test", "GNUPGHOME="+f.gpgKey(), "../packaging/sysext.sh", imagesURL)...)
	return dir + "/extensions"
}

// gpgKey creates a key named test. It returns its directory.
func (f *fleet) gpgKey() string {
	f.Helper()
	home := f.TempDir()
	f.command("chmod", "700", home)
	f.command("gpg", "--homedir", home, "--batch", "--passphrase", "", "--quick-generate-key", "test", "ed25519", "sign")
	f.Cleanup(func() { _ = exec.Command("gpgconf", "--homedir", home, "--kill", "all").Run() })
	return home
}

func (f *fleet) command(name string, args ...string) {
	f.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		f.Fatalf("%s %q: %v: %s", name, args, err, out)
	}
}

// only returns the one file with a pattern.
func (f *fleet) only(pattern string) string {
	f.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) != 1 {
		f.Fatalf("%s: %v, %v", pattern, files, err)
	}
	return files[0]
}

// extensible creates a machine that merges extensions at boot. It has a configuration and
// an enabled etcd.service, but no programs.
func (f *fleet) extensible() *machine.Machine {
	f.Helper()
	m := f.Machine()
	f.enable(m, f.token(1))
	m.Link("/usr/lib/systemd/system/systemd-sysext.service", "/etc/systemd/system/sysinit.target.wants/systemd-sysext.service")
	f.loopDevices(m)
	return m
}

// loopDevices lets a machine mount images. It has no udev, which makes the devices.
func (f *fleet) loopDevices(m *machine.Machine) {
	f.Helper()
	nodes := "c! /dev/loop-control 0600 root root - 10:237\n"
	for i := range 64 {
		nodes += fmt.Sprintf("b! /dev/loop%d 0600 root root - 7:%d\n", i, i)
	}
	m.Write("/etc/tmpfiles.d/loop.conf", nodes, 0o644)
}

// staysDown waits until the start of etcd was refused, and checks that it has no data.
func (f *fleet) staysDown(m *machine.Machine, why string) {
	f.Helper()
	m.WaitFor("the refusal of etcd", "etcd.service", func() error {
		log, err := m.Try("journalctl", "--no-pager", "-u", "etcd.service")
		if err == nil && !strings.Contains(log, why) && show(m, "MainPID") == "0" {
			err = fmt.Errorf("the log does not have %q", why)
		}
		return err
	})
	if _, err := m.Try("sh", "-c", "ls /var/lib/etcd/*/member"); err == nil || show(m, "MainPID") != "0" {
		f.Fatal("etcd started without elastic-etcd")
	}
}

// refreshKeepsEtcd checks that a running etcd survives new images.
func (f *fleet) refreshKeepsEtcd(m *machine.Machine) {
	f.Helper()
	before := show(m, "MainPID")
	m.Run("systemctl", "restart", "systemd-sysext.service")
	if after := show(m, "MainPID"); after != before || after == "0" {
		f.Fatalf("the process of etcd was %s, and is %s after a refresh", before, after)
	}
	m.Run("systemctl", "restart", "etcd.service")
	f.wantKey(m)
}
