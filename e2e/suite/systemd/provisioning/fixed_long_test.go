//go:build long

package provisioning

import (
	"os"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestFixedAddresses bootstraps one cluster from three of the examples for fixed addresses: those for Flatcar's
// Ignition, for its coreos-cloudinit, and for cloud-init. docker runs the etcd of Flatcar. The lives have Fedora CoreOS.
func TestFixedAddresses(t *testing.T) {
	need.Programs(t, "the examples", "cloud-init", "dockerd", "/usr/bin/docker")
	f := systemd.NewFleet(t, "/")
	ignited, configured, debian := f.Machine(), f.Machine(), f.Machine()
	dir, secret := withSecret(f)
	examples := fixedExamples{f, dir, ignited.Addr + "," + configured.Addr + "," + debian.Addr}

	asFlatcar(f, ignited)
	quickly(f, ignited)
	ignited.CopyTree(f.Ignite(dir, examples.text("ignition/flatcar-fixed.bu")))
	ignited.Link("/opt/bin/elastic-etcd", "/usr/local/bin/elastic-etcd") // for the queries of the test
	ignited.ProtectUsr()
	ignited.Boot()
	ignited.Shell(importIntoDocker)

	userData := examples.userData("flatcar-fixed.yaml")
	bootFlatcarCloudConfig(f, configured, userData)

	examples.userData("cloud-init-fixed.yaml")
	f.Pipe(os.DevNull, dir, "sh", "-ec", seedUserData)
	debian.CopyTree(dir + "/disk")
	hasPackages(f, debian, "3.6")
	debian.Boot()
	debian.Shell(runCloudInit)

	wantVoters(debian, 3)
	for m, tlsDir := range map[*machine.Machine]string{ignited: flatcarTLSDir, configured: flatcarTLSDir, debian: hostTLSDir} {
		wantWhatSecretGives(f, m, tlsDir, secret)
		m.Shell("systemctl is-active elastic-etcd-snapshot.timer && systemctl is-active elastic-etcd-frequent.timer")
		m.Shell("systemctl start elastic-etcd-snapshot.service && ls /var/backups/etcd/*.db")
	}
	configured.Run("systemctl", "is-active", "elastic-etcd-hold.service")
	f.Shell(configured, "touch /usr/bin/new", "1", "Read-only file system")
	f.Shell(configured, "/opt/bin/elastic-etcd setup", "0") // as after an upgrade of the binary

	// coreos-cloudinit runs at every boot, and must not undo a later change.
	const imageDropIn = "/etc/systemd/system/etcd-member.service.d/20-image.conf"
	configured.Shell("echo '# changed' >>" + imageDropIn)
	configured.Reboot()
	runCoreOSCloudInit(f, configured, userData)
	waitMember(configured)
	f.WantContains(configured.Run("cat", imageDropIn), "# changed")

	configured.Reinstall()
	bootFlatcarCloudConfig(f, configured, userData)
	waitMember(configured)
	wantVoters(configured, 3)
}

// fixedExamples fills in the examples for one cluster.
type fixedExamples struct {
	*systemd.Fleet
	dir   string // has etcd.secret
	hosts string
}

func (e fixedExamples) text(file string) string {
	e.Helper()
	return strings.ReplaceAll(e.Example(file, ""), "10.0.0.1,10.0.0.2,10.0.0.3", e.hosts)
}

// userData runs the commands in the comment of a cloud-config, which write the file user-data, and returns its text.
func (e fixedExamples) userData(name string) string {
	e.Helper()
	text := strings.Replace(e.text("cloud-config/"+name), "url='@RELEASE_URL@", "url='file:///srv/release", 1)
	if err := os.WriteFile(e.dir+"/"+name, []byte(text), 0o644); err != nil {
		e.Fatal(err)
	}
	return e.Pipe(e.dir+"/"+name, e.dir, "sh", "-ec", "sed -n 's/^#   //p' | sh -e; cat user-data")
}

// bootFlatcarCloudConfig boots a new host that has a read-only /usr, and nothing of elastic-etcd but the user data.
func bootFlatcarCloudConfig(f *systemd.Fleet, m *machine.Machine, userData string) {
	f.Helper()
	asFlatcar(f, m)
	quickly(f, m)
	m.Copy(f.Elastic, "/srv/release/elastic-etcd-v1-linux-amd64")
	m.ProtectUsr()
	m.Boot()
	m.Shell(importIntoDocker)

	runCoreOSCloudInit(f, m, userData)
	m.Run("ln", "-s", "/opt/bin/elastic-etcd", "/usr/local/bin") // for the queries of the test
}

// runCoreOSCloudInit does what coreos-cloudinit does with files and units at each boot.
func runCoreOSCloudInit(f *systemd.Fleet, m *machine.Machine, userData string) {
	f.Helper()
	var c coreosConfig
	if err := yaml.Unmarshal([]byte(userData), &c); err != nil {
		f.Fatal(err)
	}

	for _, file := range c.Files {
		systemd.PutFile(m, file.Path, file.Content)
		m.Run("chmod", file.Permissions, file.Path)
	}

	for _, u := range c.CoreOS.Units {
		systemd.PutFile(m, "/etc/systemd/system/"+u.Name, u.Content)
		m.Run("systemctl", "daemon-reload")
		m.Run("systemctl", u.Command, u.Name)
	}
}
