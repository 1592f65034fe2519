//go:build long

package provisioning

import (
	"cmp"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

// TestFixedAddresses bootstraps one cluster from three of the examples for fixed addresses: those for Flatcar's
// Ignition, for its coreos-cloudinit, and for cloud-init. docker runs the etcd of Flatcar. The lives have Fedora CoreOS.
// The examples' lines for the bucket are uncommented.
func TestFixedAddresses(t *testing.T) {
	need.Programs(t, "the examples", "cloud-init", "dockerd", "/usr/bin/docker")
	f := systemd.NewFleet(t, "/")
	ignited, configured, debian := f.Machine(), f.Machine(), f.Machine()
	dir, secret := withSecret(f)
	examples := newFixedExamples(f, dir, ignited.Addr+","+configured.Addr+","+debian.Addr)

	userData := examples.userData("flatcar-fixed.yaml")
	bootAll := func() {
		examples.bootIgnition(ignited)
		bootFlatcarCloudConfig(f, configured, userData)
		examples.bootCloudInit(debian)
	}
	bootAll()

	wantVoters(debian, 3)
	for m, tlsDir := range map[*machine.Machine]string{ignited: flatcarTLSDir, configured: flatcarTLSDir, debian: hostTLSDir} {
		wantWhatSecretGives(f, m, tlsDir, secret)
		m.Shell("systemctl is-active elastic-etcd-snapshot.timer && systemctl is-active elastic-etcd-frequent.timer")
		m.Shell("systemctl start elastic-etcd-snapshot.service && ls /var/backups/etcd/*.db.age")
	}
	if uploaded := examples.bucket.Snapshots(); len(uploaded) == 0 {
		t.Error("the bucket has no snapshot, want those of the hosts")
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

	// After a total loss, each host finds the bucket by itself.
	units := map[*machine.Machine]string{ignited: "etcd-member", configured: "etcd-member", debian: "etcd"}
	for m := range units {
		m.Reinstall()
	}
	bootAll()
	for m, unit := range units {
		systemd.RetryScript(m, "systemctl show -P StatusText "+unit+" | grep 'has snapshots'")
	}
}

// fixedExamples fills in the examples for one cluster.
type fixedExamples struct {
	*systemd.Fleet
	dir   string // has etcd.secret
	hosts string

	bucket    *systemd.Bucket
	recipient string
}

func newFixedExamples(f *systemd.Fleet, dir, hosts string) fixedExamples {
	f.Helper()
	identity, err := agekeys.NewClassic()
	if err = errors.Join(err, os.WriteFile(dir+"/keys", []byte(fakes3.CredentialsFile), 0o600)); err != nil {
		f.Fatal(err)
	}
	return fixedExamples{f, dir, hosts, f.ServeBucket(), identity.Recipient().String()}
}

// text returns an example with the lines for the bucket uncommented.
func (e fixedExamples) text(file string) string {
	e.Helper()
	uncommented := regexp.MustCompile(`(?m)^( +)#(- |  )`).ReplaceAllString(e.Example(file, ""), "$1$2")
	return strings.NewReplacer(
		"10.0.0.1,10.0.0.2,10.0.0.3", e.hosts,
		"@SNAPSHOT_BUCKET@", e.bucket.Location("etcd").String(),
		"@SNAPSHOT_RECIPIENT@", e.recipient,
		"@ACCESS_KEY@", fakes3.Env().Get("AWS_ACCESS_KEY_ID"),
		"@SECRET_KEY@", fakes3.Env().Get("AWS_SECRET_ACCESS_KEY"),
	).Replace(uncommented)
}

// disableMetadata keeps a machine that is off away from the metadata address, even if it gets no keys for the bucket.
func disableMetadata(m *machine.Machine) {
	m.Write("/etc/elastic-etcd/elastic-etcd.conf.d/test.conf", "AWS_EC2_METADATA_DISABLED=true\n", 0o644)
}

func (e fixedExamples) bootIgnition(m *machine.Machine) {
	e.Helper()
	asFlatcar(e.Fleet, m)
	quickly(e.Fleet, m)
	m.CopyTree(e.Ignite(e.dir, e.text("ignition/flatcar-fixed.bu")))
	disableMetadata(m)
	m.Link("/opt/bin/elastic-etcd", "/usr/local/bin/elastic-etcd") // for the queries of the test
	m.ProtectUsr()
	m.Boot()
	m.Shell(importIntoDocker)
}

func (e fixedExamples) bootCloudInit(m *machine.Machine) {
	e.Helper()
	e.userData("cloud-init-fixed.yaml")
	e.Pipe(os.DevNull, e.dir, "sh", "-ec", seedUserData)
	m.CopyTree(e.dir + "/disk")
	disableMetadata(m)
	hasPackages(e.Fleet, m, "3.6")
	m.Boot()
	m.Shell(runCloudInit)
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
	disableMetadata(m)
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
		m.Run("chmod", cmp.Or(file.Permissions, "0644"), file.Path)
	}

	for _, u := range c.CoreOS.Units {
		systemd.PutFile(m, "/etc/systemd/system/"+u.Name, u.Content)
		m.Run("systemctl", "daemon-reload")
		m.Run("systemctl", u.Command, u.Name)
	}
}
