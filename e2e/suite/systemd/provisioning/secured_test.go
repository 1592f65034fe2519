//go:build long

package provisioning

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/systemd"
)

// TestSecured creates three hosts with certificates of their own, from the examples for Ignition, cloud-init and
// Ansible. They bootstrap one cluster. After auth is switched on, status must still work on each host.
func TestSecured(t *testing.T) {
	f := systemd.NewFleet(t, "/")
	var err error
	if f.Etcd, err = etcds.Binary("3.5"); err != nil { // as Debian's
		t.Fatal(err)
	}

	s := secure(f)
	flatcar := strings.ReplaceAll(s.ignition("flatcar.bu"), "3.6.18", "3.5.37") // a cluster with 3.5.16 refuses 3.6
	hosts := []*machine.Machine{s.host("etcd-member.service", flatcar), s.byCloudInit(), s.byAnsible()}
	for _, m := range hosts {
		m.Boot()
	}

	hosts[1].Shell(runCloudInit)
	played := login(hosts[2], "ansible-playbook -c local -i "+hosts[2].Name+", -e ansible_python_interpreter=/usr/bin/python3 -e elastic_etcd_address="+hosts[2].Addr+
		" -e elastic_etcd_discovery="+s.token+` -e '{"elastic_etcd_packages": ["/root/etcd-server.deb"]}' /root/tls-and-auth.yml`)
	if !strings.Contains(played, "failed=0") {
		t.Fatal(played)
	}

	enableAuth(hosts[2], "/etc/etcd")
	for _, m := range hosts {
		m.WaitFor("three healthy members", "etcd*", func() error {
			_, err := m.Try("elastic-etcd", "status")
			return err
		})
		if said, err := m.Try("elastic-etcd", "check-config"); err != nil || strings.Contains(said, "warning") {
			t.Errorf("%v\n%s", err, said)
		}
	}
}

// TestSecuredBySecret bootstraps a cluster from the examples for cloud-init and Flatcar as they are.
// docker runs the etcd of Flatcar.
func TestSecuredBySecret(t *testing.T) {
	need.Programs(t, "the examples", "cloud-init", "dockerd", "/usr/bin/docker", "/usr/bin/rclone", "age-keygen")
	f := systemd.NewFleet(t, "/")
	s := secure(f)
	dir, secret := withSecret(f)
	s.sh("cp " + dir + "/etcd.secret . && age-keygen -o etcd-backup.key")
	userData := strings.NewReplacer("@SNAPSHOT_REMOTE@", "/var/backups/remote",
		"@SNAPSHOT_RECIPIENT@", strings.TrimSpace(f.Pipe(s.dir+"/etcd-backup.key", ".", "age-keygen", "-y")),
	).Replace(s.followed("service-and-rclone.yaml", "cloud-config/service-and-rclone.yaml"))
	flatcar := flatcarWithDocker(f, f.Ignite(dir, example(f, "ignition/flatcar.bu", s.token)))
	current := s.withPackages("3.6", "("+userData+")")
	for _, m := range []*machine.Machine{current, s.withPackages("3.6", "("+userData+")")} {
		m.Boot()
		m.Shell(runCloudInit)
	}

	wantVoters(flatcar, 3)
	wantWhatSecretGives(f, current, hostTLSDir, secret)
	current.Shell("systemctl start elastic-etcd-snapshot.service && ls /var/backups/remote/etcd-*.db.age")
	wantWhatSecretGives(f, flatcar, flatcarTLSDir, secret)
	wantContained(f, flatcar, "/usr/bin/docker --host=unix:///run/docker.sock", "etcd-member", flatcarTLSDir)
}

// flatcarWithDocker boots a disk with the unit and the wrapper of the gallery's Flatcar.
func flatcarWithDocker(f *systemd.Fleet, disk string) *machine.Machine {
	f.Helper()
	m := f.Machine()
	asFlatcar(f, m)
	m.Copy(f.Elastic, "/usr/bin/elastic-etcd") // for the queries of the test
	m.CopyTree(disk)
	m.Boot()
	m.Shell(importIntoDocker)
	return m
}

// importIntoDocker takes the place of a pull, on a host that asFlatcar has prepared.
const importIntoDocker = `systemctl enable --now docker.socket
tar -C /root/image -c . | /usr/bin/docker --host=unix:///run/docker.sock import - localhost/etcd:v3.6.18`

// asFlatcar gives a machine that is off the unit and the wrapper of the gallery's Flatcar, and the files of an image.
func asFlatcar(f *systemd.Fleet, m *machine.Machine) {
	f.Helper()
	gallery, err := txtar.ParseFile(repo.Path("e2e/testdata/gallery/flatcar.txtar"))
	if err != nil {
		f.Fatal(err)
	}

	for _, file := range gallery.Files {
		if path := strings.Fields(file.Name)[0]; strings.HasPrefix(path, "/usr/") {
			m.Write(path, string(file.Data), 0o755)
		}
	}

	m.Write("/etc/docker/daemon.json", `{"bridge": "none", "iptables": false, "ip-forward": false, "storage-driver": "vfs"}`, 0o644)
	m.Copy(f.Etcd, "/root/image/usr/local/bin/etcd")
	hasFlatcarUser(f, m, "/")
}

// wantContained checks the etcd in a container: it serves a certificate that maintain renews, and
// can read neither the secret nor the admin's key.
func wantContained(f *systemd.Fleet, m *machine.Machine, engine, container, tlsDir string) {
	f.Helper()
	pid := strings.TrimSpace(m.Shell(engine + " inspect --format '{{.State.Pid}}' " + container))
	read := func(file string) string {
		said, _ := m.Try("sh", "-c", `id=$(stat -c %u /proc/$0) && cd /proc/$0/root && setpriv --reuid=$id --regid=$id --clear-groups cat ".$1"`, pid, file)
		return said
	}

	if said := read(tlsDir + "/member-key.pem"); !strings.Contains(said, "PRIVATE KEY") {
		f.Errorf("etcd cannot read its key: %s", said)
	}

	if strings.Contains(read(tlsDir+"/admin-key.pem"), "PRIVATE KEY") || strings.Contains(read("/etc/elastic-etcd/secret"), "elastic-etcd-1-") {
		f.Error("etcd can read the admin's key or the secret")
	}

	// systemctl start would only wait for a run that the timer has begun, which may have checked the certificate already.
	m.Run("systemctl", "stop", "elastic-etcd-maintain.timer", "elastic-etcd-maintain.service")
	before := read(tlsDir + "/member.pem")
	m.Shell("rm " + tlsDir + "/member.pem && systemctl start elastic-etcd-maintain.service")
	served := m.Shell("curl -sS -o /dev/null -w '%{certs}' --cacert " + tlsDir + "/ca.pem --cert " + tlsDir + "/admin.pem --key " + tlsDir + "/admin-key.pem https://" + m.Addr + ":2379/version")
	if renewed := m.Run("cat", tlsDir+"/member.pem"); renewed == before || !strings.Contains(served, renewed) {
		f.Errorf("etcd does not serve the renewed certificate\n%s\nbut\n%s", renewed, served)
	}
}

// secured is a fleet with certificates and examples in a directory.
type secured struct {
	*systemd.Fleet
	dir, token string
}

// secure makes a CA, a password and a token for three hosts.
func secure(f *systemd.Fleet) *secured {
	f.Helper()
	s := &secured{Fleet: f, dir: f.TempDir(), token: f.NewToken(3)}
	contrib, err := filepath.Abs(repo.Path("contrib"))
	if err != nil {
		f.Fatal(err)
	}
	s.sh("printf secret >password; ln -s " + contrib + " .\n" + page.After(s, "docs/reference/tls-and-auth.md", "make one with OpenSSL").Script())
	return s
}

// sh runs a script in the directory.
func (s *secured) sh(script string) {
	s.Helper()
	s.RunLocal("sh", "-ec", `cd "$0" && PATH=$PATH:.`+"\n"+script, s.dir)
}

// disk creates a certificate for a machine, and runs a script. It then copies to the machine whatever the script has
// put into the directory named disk.
func (s *secured) disk(m *machine.Machine, script string) {
	s.Helper()
	script = page.After(s, "docs/reference/tls-and-auth.md", "certificate for each host").Script() + "\nmkdir -p disk/root\n" + script
	s.sh(strings.ReplaceAll(regexp.MustCompile(`\bn1\b`).ReplaceAllString(script, m.Name), "10.0.0.1", m.Addr))
	m.CopyTree(s.dir + "/disk")
	s.sh("rm -r disk")
}

// host creates a machine with etcd, as a package installs it.
func (s *secured) host(unit, script string) *machine.Machine {
	s.Helper()
	m := s.Machine()
	s.disk(m, script)
	m.Copy(s.Etcd, "/usr/bin/etcd")
	m.Copy(s.Elastic, "/usr/bin/elastic-etcd")
	m.Write("/usr/lib/systemd/system/"+unit, strings.Replace(systemd.EtcdUnit, "User=nobody", "User=etcd", 1), 0o644)
	quickly(s.Fleet, m)
	hasFlatcarUser(s.Fleet, m, "/")
	return m
}

// ignition returns a script that follows tls-and-auth.bu with an example, and runs Ignition on the result.
func (s *secured) ignition(file string) string {
	s.Helper()
	s.BuildButane(s.dir)
	return s.written(file, "ignition/"+file) +
		strings.ReplaceAll(s.followed("tls-and-auth.bu", "ignition/tls-and-auth.bu"), "flatcar.bu |", file+" |") + "contrib/check/ignite.sh disk n1.ign"
}

func (s *secured) byCloudInit() *machine.Machine {
	s.Helper()
	return s.withPackages("3.5", "("+s.followed("tls-and-auth.yaml", "cloud-config/tls-and-auth.yaml")+"mv n1.yaml user-data)")
}

// runCloudInit does what the units of cloud-init do at a boot.
const runCloudInit = "cloud-init init --local; cloud-init init; cloud-init modules --mode=config; cloud-init modules --mode=final"

// seedUserData is appended to a script that has created the file user-data. It passes that file to cloud-init.
const seedUserData = `
seed=disk/var/lib/cloud/seed/nocloud
mkdir -p $seed disk/etc/cloud/cloud.cfg.d
mv user-data $seed
echo "instance-id: n1" >$seed/meta-data
cat >disk/etc/cloud/cloud.cfg.d/99-test.cfg <<EOF
datasource_list: [NoCloud]
network: {config: disabled}
cloud_init_modules: [write-files]
cloud_config_modules: [runcmd]
cloud_final_modules: [scripts-user]
EOF
`

// withPackages creates a host for cloud-init whose image has our packages. The script makes the file user-data.
func (s *secured) withPackages(minor, script string) *machine.Machine {
	s.Helper()
	m := s.Machine()
	s.disk(m, script+seedUserData)
	hasPackages(s.Fleet, m, minor)
	return m
}

// hasPackages gives a machine that is off the files of our packages.
func hasPackages(f *systemd.Fleet, m *machine.Machine, minor string) {
	f.Helper()
	m.Copy(f.Elastic, "/usr/bin/elastic-etcd")
	m.Link("/usr/bin/elastic-etcd", "/etc/systemd/system-generators/elastic-etcd-generator")
	hasUnits(m)
	f.AddEtcdPackages(m, minor)
	quickly(f, m)
}

// byAnsible lets Ansible install Debian's package of etcd.
func (s *secured) byAnsible() *machine.Machine {
	s.Helper()
	m := s.Machine()
	s.disk(m, "cp -r ca.pem password n1 contrib/ansible/tls-and-auth.yml contrib/ansible/roles disk/root\n"+
		"cp "+machine.Root(s, "trixie")+"/var/cache/packages/etcd-server_*.deb disk/root/etcd-server.deb")
	m.Copy(s.Elastic, "/usr/bin/elastic-etcd")
	m.Link("/usr/bin/elastic-etcd", "/etc/systemd/system-generators/elastic-etcd-generator")
	quickly(s.Fleet, m)
	return m
}

// written returns a script that writes an example to a file, as the example appears in a release.
func (s *secured) written(name, file string) string {
	s.Helper()
	return "cat >" + name + " <<'EXAMPLE'\n" + example(s.Fleet, file, s.token) + "EXAMPLE\n"
}

// followed returns the script of written, followed by the commands in the comment of the example.
func (s *secured) followed(name, file string) string {
	s.Helper()
	script := s.written(name, file)
	for _, line := range regexp.MustCompile(`(?m)^#   (.*\n)`).FindAllStringSubmatch(script, -1) {
		script += line[1]
	}
	return script
}

// enableAuth has the same effect as the etcdctl commands in docs/reference/tls-and-auth.md.
func enableAuth(m *machine.Machine, certs string) {
	for _, request := range []string{`user/add {"name": "root", "password": "secret"}`, `role/add {"name": "root"}`, `user/grant {"user": "root", "role": "root"}`, `enable {}`} {
		path, body, _ := strings.Cut(request, " ")
		m.Run("curl", "-fsS", "--cacert", certs+"/ca.pem", "--cert", certs+"/host.pem", "--key", certs+"/host-key.pem", "https://"+m.Addr+":2379/v3/auth/"+path, "-d", body)
	}
}
