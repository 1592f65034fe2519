package provisioning

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSystemdExtensions runs etcd from images for systemd-sysext, on a host that gets them
// in three ways. At boot they are merged after the generators have run, so etcd must stay
// down until elastic-etcd has configured it.
func TestSystemdExtensions(t *testing.T) {
	root := machine.Root(t, "trixie")
	f := systemd.NewFleet(t, root)
	images := extensions(f)
	copied(f, images)
	ignited(f, images)
	if _, err := os.Stat(root + "/usr/lib/systemd/systemd-sysupdate"); err != nil {
		t.Skipf("systemd-sysupdate is NOT TESTED: %s is from an earlier version: remove it, and run make rootfs", root)
	}
	updated(f, images)
}

// copied boots a host with the image of etcd alone, then with both.
func copied(f *systemd.Fleet, images string) {
	f.Helper()
	m := extensible(f)
	m.Copy(only(f, images+"/etcd-*.raw"), "/var/lib/extensions/etcd.raw")
	m.Boot()
	if _, err := m.Try("systemctl", "start", "etcd.service"); err == nil || systemd.EtcdProperty(m, "ActiveState") != "failed" {
		f.Errorf("the start of etcd without elastic-etcd returns %v, and the unit is %s", err, systemd.EtcdProperty(m, "ActiveState"))
	}

	staysDown(f, m, "elastic-etcd has not configured it")

	m.PowerOff()
	m.Copy(only(f, images+"/elastic-etcd-*.raw"), "/var/lib/extensions/elastic-etcd.raw")
	m.Boot()
	systemd.WaitActive(m)
	f.WriteKey(m)
	refreshKeepsEtcd(f, m)
}

// ignited boots a host with the disk that Ignition creates from contrib's file.
func ignited(f *systemd.Fleet, images string) {
	f.Helper()
	text, err := os.ReadFile(images + "/flatcar-sysext.bu")
	if err != nil {
		f.Fatal(err)
	}

	dir, secret := withSecret(f)
	disk := f.Ignite(dir, strings.NewReplacer("@DISCOVERY_URL@", f.NewToken(1), imagesURL, f.ServeDirectory(images)).Replace(string(text)))
	m := extensible(f)
	hasFlatcarUser(f, m, machine.Root(f, "trixie"))
	m.CopyTree(disk)
	m.Boot()
	systemd.WaitActive(m)
	m.WaitFor("the unit that delays a shutdown", "elastic-etcd-hold.service", func() error {
		_, err := m.Try("systemctl", "is-active", "elastic-etcd-hold.service")
		return err
	})

	wantWhatSecretGives(f, m, hostTLSDir, secret)
	wantResultOfSetup(f, m, "etcd.service")
	// Before systemd 257, systemd-sysupdate reads only *.conf.
	m.Shell("for name in etcd elastic-etcd; do cmp /etc/sysupdate.$name.d/*.conf /etc/sysupdate.$name.d/*.transfer; done")
}

// updated installs the images with the commands of docs/reference/images.md. With forged checksums
// it installs nothing.
func updated(f *systemd.Fleet, images string) {
	f.Helper()
	m := extensible(f)
	m.CopyTree(served(f, images))
	m.Boot()
	m.Shell("cp /srv/extensions/SHA256SUMS /srv && echo >>/srv/extensions/SHA256SUMS")
	f.WantCommand(m, sysupdate, "1", "verification")
	m.Shell("cp /srv/SHA256SUMS /srv/extensions")
	f.WantCommand(m, sysupdate, "0", "")
	if !f.Failed() {
		systemd.WaitActive(m)
	}
}

// imagesURL is where the hosts find the images.
const imagesURL = "file:///srv/extensions"

// sysupdate is in docs/reference/images.md.
const sysupdate = `mkdir -p /var/lib/extensions
PATH=$PATH:/usr/lib/systemd
systemd-sysupdate update -C elastic-etcd && systemd-sysupdate update -C etcd && systemctl enable systemd-sysext && systemctl restart systemd-sysext && systemctl enable --now etcd`

// served creates the disk of a host that is prepared for systemd-sysupdate.
func served(f *systemd.Fleet, images string) string {
	f.Helper()
	disk := f.TempDir()
	for from, to := range map[string]string{
		".":                     "/srv/extensions",
		"import-pubring.gpg":    "/etc/systemd/import-pubring.gpg",
		"elastic-etcd.transfer": "/etc/sysupdate.elastic-etcd.d/elastic-etcd.transfer",
		"etcd.transfer":         "/etc/sysupdate.etcd.d/etcd.transfer",
	} {
		f.RunLocal("mkdir", "-p", filepath.Dir(disk+to))
		f.RunLocal("cp", "-r", filepath.Join(images, from), disk+to)
	}
	return disk
}

// extensions builds the images with the programs of the tests. It returns their directory.
func extensions(f *systemd.Fleet) string {
	f.Helper()
	need.Programs(f, "an image for systemd-sysext", "mksquashfs", "gpg")
	dir := f.TempDir()
	f.RunLocal("ln", "-s", f.Elastic, dir+"/elastic-etcd-v1.0.0-linux-amd64")
	env := []string{"DIST=" + dir, "VERSION=v1.0.0", "ARCHES=amd64", "LEVEL=1", "ALLOW_OLD_GO=yes", "ETCD=" + filepath.Dir(f.Etcd)}
	f.RunLocal("env", append(env, "GPG_KEY=test", "GNUPGHOME="+gpgKey(f), repo.Path("packaging/sysext.sh"), imagesURL)...)
	return dir + "/extensions"
}

// gpgKey creates a key named test. It returns its directory.
func gpgKey(f *systemd.Fleet) string {
	f.Helper()
	home := f.TempDir()
	f.RunLocal("chmod", "700", home)
	f.RunLocal("gpg", "--homedir", home, "--batch", "--passphrase", "", "--quick-generate-key", "test", "ed25519", "sign")
	f.Cleanup(func() { _ = exec.Command("gpgconf", "--homedir", home, "--kill", "all").Run() })
	return home
}

// only returns the only file that matches a pattern.
func only(f *systemd.Fleet, pattern string) string {
	f.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) != 1 {
		f.Fatalf("%s: %v, %v", pattern, files, err)
	}
	return files[0]
}

// extensible creates a machine that merges extensions at boot. It has a configuration and
// an enabled etcd.service, but no programs.
func extensible(f *systemd.Fleet) *machine.Machine {
	f.Helper()
	m := f.Machine()
	f.Enable(m, f.NewToken(1))
	m.Link("/usr/lib/systemd/system/systemd-sysext.service", "/etc/systemd/system/sysinit.target.wants/systemd-sysext.service")
	loopDevices(f, m)
	return m
}

// loopDevices lets a machine mount images. It has no udev, which makes the devices.
func loopDevices(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	nodes := "c! /dev/loop-control 0600 root root - 10:237\n"
	for i := range 64 {
		nodes += fmt.Sprintf("b! /dev/loop%d 0600 root root - 7:%d\n", i, i)
	}
	m.Write("/etc/tmpfiles.d/loop.conf", nodes, 0o644)
}

// staysDown waits until the start of etcd was refused, and checks that it has no data.
func staysDown(f *systemd.Fleet, m *machine.Machine, why string) {
	f.Helper()
	m.WaitFor("the refusal of etcd", "etcd.service", func() error {
		log, err := m.Try("journalctl", "--no-pager", "-u", "etcd.service")
		if err == nil && !strings.Contains(log, why) && systemd.EtcdProperty(m, "MainPID") == "0" {
			err = fmt.Errorf("the log does not have %q", why)
		}
		return err
	})
	if _, err := m.Try("sh", "-c", "ls /var/lib/etcd/*/member"); err == nil || systemd.EtcdProperty(m, "MainPID") != "0" {
		f.Fatal("etcd started without elastic-etcd")
	}
}

// refreshKeepsEtcd checks that a running etcd survives new images.
func refreshKeepsEtcd(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	before := systemd.EtcdProperty(m, "MainPID")
	m.Run("systemctl", "restart", "systemd-sysext.service")
	if after := systemd.EtcdProperty(m, "MainPID"); after != before || after == "0" {
		f.Fatalf("the process of etcd was %s, and is %s after a refresh", before, after)
	}
	m.Run("systemctl", "restart", "etcd.service")
	f.WantKey(m)
}
